/** Which node holds what: a row a node, a square a partition. Squares change their colour as leaders and copies move. */
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import { partitionsOf } from "./health.js";

type Partition = ClusterAnswer["partitions"][number];

const MEANINGS = {
  leader: "leads it",
  follower: "has a copy",
  replica: "has a copy",
  learner: "is getting a copy",
  leaving: "keeps its copy until another node has one",
  none: "has none",
} as const;

type Part = keyof typeof MEANINGS;

function partOf({ leader, replicas, leaving }: Partition, node: string): Part {
  if (leader === node) return "leader";
  if (leaving.some((one) => one === node)) return "leaving";
  return replicas.find((replica) => replica.node === node)?.role ?? "none";
}

export function PartitionMap({ cluster }: { cluster: ClusterAnswer }) {
  return (
    <section aria-labelledby="map">
      <h2 id="map">Where the data is</h2>
      {cluster.keyspaces.map((keyspace) => (
        <KeyspaceMap key={keyspace.id} keyspace={keyspace} cluster={cluster} />
      ))}
      <p class="legend" aria-hidden="true">
        <i class="leader" /> leads <i class="follower" /> has a copy <i class="learner" /> is getting one{" "}
        <i class="leaving" /> gives it away
      </p>
    </section>
  );
}

function KeyspaceMap({
  keyspace: { id, name, consistency, storage },
  cluster,
}: {
  keyspace: ClusterAnswer["keyspaces"][number];
  cluster: ClusterAnswer;
}) {
  const partitions = partitionsOf(cluster, id);
  return (
    <table class="map">
      <caption>
        {name}{" "}
        <small>
          {consistency}, {storage === "disk" ? "on disk" : "in memory"}
        </small>
      </caption>
      <tbody>
        {cluster.members.map((member) => {
          const parts = partitions.map((partition) => partOf(partition, member.id));
          const led = parts.filter((part) => part === "leader").length;
          const held = parts.filter((part) => part !== "none").length;
          return (
            <tr key={member.id} class={member.state === "active" || member.self ? "" : "away"}>
              <th scope="row">{member.id}</th>
              <td>
                <span class="hidden">
                  holds {held} of {partitions.length} partitions{consistency === "strong" && `, leads ${led}`}
                </span>
                <span class="squares" aria-hidden="true">
                  {parts.map((part, i) => (
                    <i
                      key={partitions[i].partition}
                      class={part}
                      title={`partition ${partitions[i].partition}: ${member.id} ${MEANINGS[part]}`}
                    />
                  ))}
                </span>
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}
