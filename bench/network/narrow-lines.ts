/** Lines between the nodes of a cluster that carry little. For a network of its own (own-network.ts); needs `tc` of iproute2. */
import { execFileSync } from "node:child_process";
import type { Cluster } from "../../test/support/cluster.js";

const tc = (words: string): unknown => execFileSync("tc", words.split(" "));

/** While `run` lasts, each node takes so many Mbit/s from its peers. */
export async function withNarrowLines<Result>(
  { nodes }: Cluster,
  megabits: number,
  run: () => Promise<Result>,
): Promise<Result> {
  tc("qdisc add dev lo root handle 1: htb");
  try {
    for (const [i, { peerPort }] of nodes.entries()) {
      tc(`class add dev lo parent 1: classid 1:${i + 1} htb rate ${megabits}mbit burst 128k quantum 60000`);
      tc(`qdisc add dev lo parent 1:${i + 1} bfifo limit 256k`);
      tc(`filter add dev lo parent 1: protocol ip u32 match ip dport ${peerPort} 0xffff flowid 1:${i + 1}`);
    }
    return await run();
  } finally {
    tc("qdisc del dev lo root");
  }
}
