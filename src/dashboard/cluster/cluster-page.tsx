/** How the cluster does: in a sentence, then its nodes, its data and its traffic. */
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import type { Polled } from "../parts/poll.js";
import { Backups } from "./backups.js";
import { healthOf } from "./health.js";
import { Nodes } from "./nodes.js";
import { PartitionMap } from "./partition-map.js";
import { Traffic } from "./traffic.js";

export function ClusterPage({ cluster: { value: cluster, again } }: { cluster: Polled<ClusterAnswer> }) {
  if (cluster === undefined) return <p>Asking the node …</p>;
  const { state, sentence, findings } = healthOf(cluster);
  return (
    <>
      <section class={`health ${state}`} aria-labelledby="health">
        <div role="status">
          <h1 id="health">{sentence}</h1>
        </div>
        {findings.length > 0 && (
          <ul>
            {findings.map(({ weight, text, advice }) => (
              <li key={text} class={weight}>
                {text} {advice !== undefined && <Advice text={advice} />}
              </li>
            ))}
          </ul>
        )}
      </section>
      <Nodes cluster={cluster} again={again} />
      <Traffic nodeId={cluster.nodeId} />
      <PartitionMap cluster={cluster} />
      <Backups cluster={cluster} again={again} />
    </>
  );
}

/** What can be typed is set apart. */
function Advice({ text }: { text: string }) {
  const [, words, command] = /^(.*?)(minikey .*)?$/.exec(text) ?? [];
  return (
    <span class="advice">
      {words}
      {command !== undefined && <code>{command}</code>}
    </span>
  );
}
