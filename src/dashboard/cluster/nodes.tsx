/** The nodes, and how one comes and goes. */
import type { ClusterAnswer } from "../../server/http/routes/cluster-answer.js";
import { runCommand } from "../parts/api.js";
import { useDialog } from "../parts/dialog.js";
import { counted } from "../parts/units.js";

type Member = ClusterAnswer["members"][number];

const isUp = ({ state, self }: Member): boolean => self || state === "active";

const stateOf = (member: Member): string => {
  if (!isUp(member))
    return member.state === "suspect" ? "has not been heard for a moment" : "does not answer";
  return member.draining ? "is being emptied" : "answers";
};

const run = async (...words: readonly string[]): Promise<void> => {
  await runCommand(words);
};

export function Nodes({ cluster, again }: { cluster: ClusterAnswer; again: () => Promise<void> }) {
  const { ask, dialog } = useDialog(again);
  const askToAdd = () =>
    ask({
      title: "Add a node",
      text: (
        <>
          <p>On the new machine, with the cluster’s secret in a file:</p>
          <pre>{joinCommand(cluster)}</pre>
          <p>It gets its share of the data by itself, and appears here.</p>
        </>
      ),
      action: "Done",
      run: async () => undefined,
    });
  const askToDrain = ({ id, replicas }: Member) =>
    ask({
      title: `Empty ${id}?`,
      text: `Its ${counted(replicas, "copy", "copies")} of partitions and its leaders move to other nodes. Everything goes on meanwhile. It stays in the cluster until it is removed.`,
      action: `Empty ${id}`,
      run: () => run("NODE", "DRAIN", id),
    });
  const askToKeep = ({ id }: Member) =>
    ask({
      title: `Keep ${id}?`,
      text: "It gets its share of the data again.",
      action: `Keep ${id}`,
      run: () => run("NODE", "DRAIN", id, "CANCEL"),
    });
  const askToRemove = (member: Member) =>
    ask({
      title: `Remove ${member.id} for good?`,
      text: isUp(member)
        ? "It leaves the cluster, and is refused from then on."
        : "Its copies are made anew from those on other nodes. If it comes back, it is refused, and so is all that only it has.",
      action: `Remove ${member.id}`,
      typed: member.id,
      isDangerous: true,
      run: () => run("NODE", "REMOVE", member.id, ...(!isUp(member) && member.replicas > 0 ? ["FORCE"] : [])),
    });

  return (
    <section aria-labelledby="nodes">
      <header class="bar">
        <h2 id="nodes">Nodes</h2>
        <button type="button" onClick={askToAdd}>
          Add…
        </button>
      </header>
      <ul class="cards">
        {cluster.members.map((member) => (
          <li key={member.id} class={isUp(member) ? "up" : "down"}>
            <h3>
              {member.id} {member.self && <small>this one</small>}
            </h3>
            <p>
              {stateOf(member)}, holds {counted(member.replicas, "copy", "copies")}, leads{" "}
              {ledBy(cluster, member.id)}
            </p>
            <dl>
              {member.zone !== "" && <Fact name="zone" value={member.zone} />}
              {member.respAddress !== "" && <Fact name="Redis clients" value={member.respAddress} />}
              {member.httpAddress !== "" && <Fact name="HTTP" value={member.httpAddress} />}
            </dl>
            {cluster.members.length > 1 && (
              <div class="buttons">
                {member.draining ? (
                  <button type="button" onClick={() => askToKeep(member)}>
                    Keep it…
                  </button>
                ) : (
                  isUp(member) && (
                    <button type="button" onClick={() => askToDrain(member)}>
                      Empty…
                    </button>
                  )
                )}
                <button type="button" onClick={() => askToRemove(member)}>
                  Remove…
                </button>
              </div>
            )}
          </li>
        ))}
      </ul>
      {dialog}
    </section>
  );
}

function Fact({ name, value }: { name: string; value: string }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}

const ledBy = ({ partitions }: ClusterAnswer, node: string): number =>
  partitions.filter(({ leader }) => leader === node).length;

function joinCommand({ members }: ClusterAnswer): string {
  const address =
    members.find(({ self, peerAddress }) => self && peerAddress !== "")?.peerAddress ?? "host:7380";
  return `minikey start --join ${address} --cluster-secret-file cluster.secret`;
}
