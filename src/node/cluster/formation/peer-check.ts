/**
 * Before the data of a member is opened: do the nodes at the addresses of its peers belong to its cluster, and does it?
 *
 * Opening writes: the log begins a segment, and lets go of others. A directory that was copied or mounted to the
 * wrong place is to be refused as it is, so that it can go back. One peer of its own cluster is enough to go on; so
 * is nobody, after a moment: the other nodes may be down, or be waiting like this one.
 *
 * Members that were given up with a majority may come back together: they would elect each other, and answer writes.
 */
import { MinikeyError } from "../../../core/errors.js";
import type { NodeId } from "../../../core/ids.js";
import type { Clock } from "../../../ports/clock.js";
import type { Greeting, Transport } from "../../../ports/transport.js";
import { wrongCluster } from "../peer-registry.js";
import type { ClusterQuestion } from "../questions.js";
import { hasLeftError, isSaidToHaveLeft } from "./standing.js";

export interface PeerCheckOptions {
  /** The cluster that the directory belongs to. */
  readonly clusterId: string;
  /** Who it was there. */
  readonly nodeId: NodeId;
  readonly memberNumber: number;
  readonly peers: ReadonlyMap<NodeId, string>;
  /** Where the user says that its cluster is: `host:port`. */
  readonly join: readonly string[];
}

export interface PeerCheckParts {
  readonly clock: Clock;
  /** Not started yet; stopped when the meeting is over. It greets as the node itself. */
  readonly transport: Transport;
}

const QUESTION = JSON.stringify({ ask: "disk" } satisfies ClusterQuestion);
/** By then a peer that is up has greeted. */
const MEETING_MS = 1_000;

/**
 * Rejects with `WRONG_CLUSTER` when all who greet are of other clusters, or one says that this member has left; and as
 * `transport.start` does.
 */
export async function meetCluster(options: PeerCheckOptions, parts: PeerCheckParts): Promise<void> {
  if (options.peers.size === 0 && options.join.length === 0) return;
  const { clock, transport } = parts;
  let stranger: Greeting | undefined;
  let hasMetOwn = false;
  const endMs = clock.monotonicMs() + MEETING_MS;
  await new Promise<void>((resolve, reject) => {
    const cancelTimer = clock.after(MEETING_MS, resolve);
    const onGreeting = (greeting: Greeting) => {
      if (greeting.clusterId === "") return;
      if (greeting.clusterId === options.clusterId) {
        hasMetOwn = true;
        cancelTimer();
        resolve();
      } else {
        stranger = greeting;
      }
    };
    // What is asked of this node meanwhile is asked again.
    const events = { onGreeting, onFrame: ignore, onUp: ignore, onDown: ignore };
    transport.start(events).then(
      () => {
        transport.setPeers(options.peers);
        for (const address of options.join) {
          transport.ask(address, QUESTION).then((answers) => {
            for (const answer of answers) if (answer.isReached) onGreeting(answer.from);
          }, reject);
        }
      },
      (error: unknown) => {
        cancelTimer();
        reject(error);
      },
    );
  });
  const hasLeft = hasMetOwn && (await askStanding(options, parts, endMs));
  await transport.stop();
  if (hasLeft) throw hasLeftError(options.nodeId);
  if (stranger === undefined || hasMetOwn) return;
  const { code, message } = wrongCluster(stranger, options.clusterId);
  const advice = options.join.length === 0 ? "" : "; joining another takes an empty directory";
  throw new MinikeyError(code, message + advice);
}

/** Whether any peer says by `endMs` that this member has left. One that is only starting itself hangs up at once. */
async function askStanding(
  { clusterId, memberNumber, peers }: PeerCheckOptions,
  { clock, transport }: PeerCheckParts,
  endMs: number,
): Promise<boolean> {
  const answers = Array.from(peers.values(), (address) =>
    isSaidToHaveLeft(transport, address, clusterId, memberNumber),
  );
  return await new Promise<boolean>((resolve, reject) => {
    const cancelTimer = clock.after(Math.max(0, endMs - clock.monotonicMs()), () => resolve(false));
    const heard = answers.map(async (answer) => (await answer) && resolve(true));
    Promise.all(heard)
      .then(() => resolve(false), reject)
      .finally(cancelTimer);
  });
}

function ignore(): void {}
