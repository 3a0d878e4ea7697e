/** The cluster secrets that a node is told: from `--cluster-secret-file`, or `MINIKEY_CLUSTER_SECRET`. */
import { stat } from "node:fs/promises";
import { MinikeyError } from "../../core/errors.js";
import type { NodeConfig } from "../config/node-config.js";
import { decodeText, readSmallFile } from "../text-file.js";
import { parseSecret } from "./cluster-secret.js";

type SecretConfig = Pick<NodeConfig, "clusterSecret" | "clusterSecretFile">;

const FILE_BYTES_MAX = 64 * 1024;
const SECRETS_MAX = 8;
const READABLE_BY_OTHERS = 0o004;
const READABLE_BY_GROUP = 0o040;

/** Whether nodes prove a secret to each other, and encrypt what they send to other machines. */
export function isSecured({ clusterSecret, clusterSecretFile }: SecretConfig): boolean {
  return clusterSecret !== undefined || clusterSecretFile !== undefined;
}

/** The first is shown to others, all are accepted. Empty without any. Rejects with `BAD_CONFIG`. */
export async function readSecrets({ clusterSecret, clusterSecretFile }: SecretConfig): Promise<Buffer[]> {
  if (clusterSecretFile !== undefined && clusterSecret !== undefined) {
    throw new MinikeyError(
      "BAD_CONFIG",
      `there are two cluster secrets, in MINIKEY_CLUSTER_SECRET and in ${clusterSecretFile}: leave one out`,
    );
  }
  if (clusterSecret !== undefined) return parseLines(clusterSecret, "MINIKEY_CLUSTER_SECRET");
  return clusterSecretFile === undefined ? [] : await readSecretFile(clusterSecretFile);
}

async function readSecretFile(path: string): Promise<Buffer[]> {
  let text: string | undefined;
  try {
    await requirePrivate(path);
    text = decodeText(await readSmallFile(path, FILE_BYTES_MAX));
  } catch (error) {
    if (error instanceof MinikeyError) throw error;
    const { code, message } = error as NodeJS.ErrnoException;
    const reason =
      code === "ENOENT"
        ? `there is no such file; \`minikey secret > ${path}\` makes it, once for all nodes`
        : message;
    throw new MinikeyError("BAD_CONFIG", `cannot read the cluster secret ${path}: ${reason}`, {
      cause: error,
    });
  }
  return parseLines(text ?? "", path);
}

/**
 * The rule of PostgreSQL's key files: only the owner reads it; a file of root, as container platforms mount them, may
 * be readable by its group.
 */
async function requirePrivate(path: string): Promise<void> {
  if (process.platform === "win32") return;
  const { mode, uid } = await stat(path);
  const isRoots = uid === 0 && process.getuid?.() !== 0;
  const forbidden = isRoots ? READABLE_BY_OTHERS : READABLE_BY_OTHERS | READABLE_BY_GROUP;
  if ((mode & forbidden) === 0) return;
  throw new MinikeyError(
    "BAD_CONFIG",
    `other users can read the cluster secret ${path}, and could join the cluster: chmod 600 ${path}`,
  );
}

function parseLines(text: string, source: string): Buffer[] {
  const lines = text.split(/\r?\n/).map((line, i) => ({ text: line.trim(), number: i + 1 }));
  const given = lines.filter((line) => line.text !== "" && !line.text.startsWith("#"));
  const fail = (problem: string) => new MinikeyError("BAD_CONFIG", `${source} ${problem}`);
  if (given.length === 0) throw fail("holds no cluster secret: `minikey secret` makes one");
  if (given.length > SECRETS_MAX) throw fail(`holds more than ${SECRETS_MAX} cluster secrets`);
  return given.map((line) => {
    const secret = parseSecret(line.text);
    if (typeof secret !== "string") return secret;
    throw fail(given.length > 1 ? `(line ${line.number}) ${secret}` : secret);
  });
}
