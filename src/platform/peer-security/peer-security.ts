/**
 * What a node with a secret proves on its connections, and whom it believes what.
 *
 * - All secrets that it has are accepted, until the cluster map names one that all members have proved: then those
 *   before it are not any more.
 * - When the secret is changed, the map has the next one, sealed with the present one. This node takes it once it is
 *   on its disk, so that it can prove it after any restart.
 * - A member is who has the key that the map binds to its incarnation. Before there is one, the first with the
 *   secret is believed.
 * - Nodes without a secret are let in only within one machine, and only until the map names a secret. A new data
 *   directory is of a cluster that has one from the start, and lets nobody in without.
 */
import type { NodeId } from "../../core/ids.js";
import type { PeerTrust, TrustedMembers } from "../../ports/peer-trust.js";
import type { Greeting } from "../../ports/transport.js";
import type { NodeKey } from "./node-key.js";
import { SecretKeys } from "./secret-keys.js";

/** What a node remembers of the secrets that the cluster map has told it of. */
export interface LearntSecrets {
  /** Names the one that all members have proved: nobody is let in without it, or a later one. */
  readonly provedId?: string;
  /** Those that the cluster has changed to, the newest first. */
  readonly secrets: readonly Buffer[];
  /** Names those that they take the place of. */
  readonly replacedIds: readonly string[];
}

const NOTHING_LEARNT: LearntSecrets = { secrets: [], replacedIds: [] };

export interface PeerSecurityOptions {
  /** As this node is told them at its start: the newest first, at least one. */
  readonly secrets: readonly Uint8Array[];
  readonly key: NodeKey;
  /** Whether nobody is let in without a secret, whatever the map says. */
  readonly isRequired: boolean;
  readonly learnt?: LearntSecrets;
  /** Resolves when this is remembered for the next start. */
  readonly keep?: (learnt: LearntSecrets) => Promise<void>;
  /** Whether the other end of a connection is on this machine, by its address. */
  readonly isLocal: (address: string) => boolean;
}

/** What a peer has shown on its connection. */
export interface PeerProof {
  /** The public key that it has signed with. */
  readonly key: string;
  readonly secretId: string;
}

const REPLACED_IDS_MAX = 100;

export class PeerSecurity implements PeerTrust {
  readonly nodeKey: NodeKey;
  readonly isLocal: (address: string) => boolean;
  readonly #keep: (learnt: LearntSecrets) => Promise<void>;
  /** Accepted, the newest first. */
  #secrets: readonly SecretKeys[];
  #learnt: LearntSecrets;
  #isRequired: boolean;
  #trusted: TrustedMembers | undefined;
  #provedId: string | undefined;
  /** The next secret that is being written down, as the map has it. */
  #renewing: string | undefined;
  #writing: Promise<void> = Promise.resolve();
  #onChange: () => void = () => undefined;

  constructor(options: PeerSecurityOptions) {
    const { key, isRequired, learnt = NOTHING_LEARNT, keep = doNothing, isLocal } = options;
    this.#secrets = acceptedOf(options.secrets, learnt);
    this.#learnt = learnt;
    this.nodeKey = key;
    this.#isRequired = isRequired || learnt.provedId !== undefined;
    this.#keep = keep;
    this.isLocal = isLocal;
    this.#provedId = learnt.provedId;
    this.#dropBefore(this.#provedId);
  }

  get key(): string {
    return this.nodeKey.publicKey;
  }

  get secretId(): string {
    return this.#secrets[0].id;
  }

  /** Whether a node without a secret may connect from, or be dialled at, this address. */
  allowsPlain(address: string): boolean {
    return !this.#isRequired && this.isLocal(address);
  }

  proofOf(node: NodeId, incarnation: number, key: string): string {
    return this.#secrets[0].prove(`member ${node} ${incarnation} ${key}`).toString("base64url");
  }

  /** The secret to dial with: another one with each attempt that was refused. */
  secretToDial(refusals: number): SecretKeys {
    return this.#secrets[refusals % this.#secrets.length];
  }

  /** How many dials it takes to have tried them all. */
  get secretCount(): number {
    return this.#secrets.length;
  }

  readonly secretOf = (id: string): SecretKeys | undefined =>
    this.#secrets.find((secret) => secret.id === id);

  /** Has `listener` called when connections may have to end. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  canOpen(sealed: string): boolean {
    return this.#open(sealed) !== undefined;
  }

  follow(trusted: TrustedMembers): void {
    this.#trusted = trusted;
    const { secretId, nextSecret } = trusted;
    if (secretId !== undefined && secretId !== this.#provedId) {
      this.#provedId = secretId;
      this.#dropBefore(secretId);
      this.#isRequired = true;
      this.#learn((learnt) => ({
        ...learnt,
        provedId: secretId,
        secrets: learnt.secrets.filter((secret) => this.secretOf(new SecretKeys(secret).id) !== undefined),
      })).catch(() => undefined);
    }
    if (nextSecret !== undefined && nextSecret !== this.#renewing) this.#renew(nextSecret);
    this.#onChange();
  }

  #open(sealed: string): Buffer | undefined {
    for (const secret of this.#secrets) {
      const opened = secret.unseal(sealed);
      if (opened !== undefined) return opened;
    }
    return undefined;
  }

  /** Those before this one are not accepted any more. */
  #dropBefore(secretId: string | undefined): void {
    const index = this.#secrets.findIndex((secret) => secret.id === secretId);
    if (index >= 0) this.#secrets = this.#secrets.slice(0, index + 1);
  }

  /** Resolves when what `change` makes of it is on the disk. */
  #learn(change: (learnt: LearntSecrets) => LearntSecrets): Promise<void> {
    const written = this.#writing.then(async () => {
      const next = change(this.#learnt);
      await this.#keep(next);
      this.#learnt = next;
    });
    this.#writing = written.catch(() => undefined);
    return written;
  }

  #renew(sealed: string): void {
    const secret = this.#open(sealed);
    if (secret === undefined) return;
    const keys = new SecretKeys(secret);
    if (this.secretOf(keys.id) !== undefined) return;
    this.#renewing = sealed;
    const replaced = this.#secrets.map(({ id }) => id);
    this.#learn((learnt) => ({
      ...learnt,
      secrets: [secret, ...learnt.secrets],
      replacedIds: [...replaced, ...learnt.replacedIds].slice(0, REPLACED_IDS_MAX),
    })).then(
      () => {
        this.#secrets = [keys, ...this.#secrets];
      },
      () => {
        // Tried again with the next map.
        this.#renewing = undefined;
      },
    );
  }

  /**
   * Why a peer may not say this of itself; undefined when it may.
   * @param proof undefined for a node without a secret
   * @param clusterId this node's own
   */
  refusalOf(greeting: Greeting, proof: PeerProof | undefined, clusterId: string): string | undefined {
    const { nodeId, incarnation } = greeting;
    if (proof === undefined)
      return this.#isRequired ? "it has no secret, and this cluster has one" : undefined;
    const member = this.#trusted?.members.find(({ id }) => id === nodeId);
    const bound = member?.keys?.find((one) => one.incarnation === incarnation);
    // A member that has the newest secret goes on with the connection that it opened with an older one.
    const isProved = bound?.key === proof.key && bound.proof === this.proofOf(nodeId, incarnation, proof.key);
    if (!isProved && this.secretOf(proof.secretId) === undefined) return OLD_SECRET;
    // Of others nothing is taken but the question to be let in.
    if (this.#trusted === undefined || greeting.stage !== "formed" || greeting.clusterId !== clusterId) {
      return undefined;
    }
    if (bound?.key === proof.key) return undefined;
    const hasLeft = this.#trusted.removed?.some(({ keys = [] }) => keys.some(({ key }) => key === proof.key));
    if (hasLeft === true) {
      return `${nodeId} was removed from the cluster: it can join with an empty directory; the old one may hold the last copy of some keys`;
    }
    // It may have entered since this node has heard of the map.
    if (member === undefined) return undefined;
    if (bound !== undefined) {
      return `it does not have the key of ${nodeId}: it is another node, or its credentials.json was lost`;
    }
    return this.#isRequired && incarnation < member.incarnation
      ? `the cluster has replaced that data directory of ${nodeId}: start it with an empty one`
      : undefined;
  }
}

const OLD_SECRET = "its secret is not accepted any more: the cluster has another one";

/**
 * What a node is told may be from before a change: it stands for what was learnt since. Anything else is newer than all
 * of that, and alone in the place of all of it.
 */
function acceptedOf(secrets: readonly Uint8Array[], learnt: LearntSecrets): SecretKeys[] {
  const told = secrets.map((secret) => new SecretKeys(secret));
  const renewed = learnt.secrets.map((secret) => new SecretKeys(secret));
  const known = new Set([learnt.provedId, ...learnt.replacedIds, ...renewed.map(({ id }) => id)]);
  const firstOld = told.findIndex(({ id }) => known.has(id));
  return firstOld < 0 ? told : unique(told.toSpliced(firstOld, 0, ...renewed));
}

function unique(secrets: readonly SecretKeys[]): SecretKeys[] {
  return secrets.filter(({ id }, i) => secrets.findIndex((secret) => secret.id === id) === i);
}

async function doNothing(): Promise<void> {}
