/**
 * Everything that can be set about a node: one typed object, made once at start (`load-config.ts`) and passed
 * down, and one table from which flags, environment variables, keys of the YAML file, defaults and help come.
 *
 * Importing this costs nothing: no validator, no YAML.
 */

/** Of the keyspace that a new cluster begins with. */
export const SHAPE_LIMITS = { replicas: 15, partitions: 4096 } as const;

/** 0 for any free port. */
export type PortSetting = number | "off";

export interface ClusterMember {
  readonly id: string;
  /** Where its peers reach it: `host:port`. */
  readonly address: string;
}

export interface NodeConfig {
  /** Undefined for the one that the data directory names, or the cluster that is joined; else `n1`. */
  readonly id: string | undefined;
  /** The data directory. */
  readonly data: string;
  /** What every server listens on: an IP address or `localhost`. */
  readonly host: string;
  readonly respPort: PortSetting;
  readonly httpPort: PortSetting;
  /** Names by which browsers may call this node, beside its own. */
  readonly httpHost: readonly string[];
  /** Origins of other pages that may use it, as browsers send them. */
  readonly httpOrigin: readonly string[];
  /** Undefined for `PEER_PORT`, and for none in a node that is alone and has no secret. */
  readonly peerPort: number | undefined;
  /** Where other nodes reach this one, `host:port`, when that is not `host` and `peerPort`. */
  readonly advertise: string | undefined;
  /** Where clients reach it, when that is another address than the ones above say. */
  readonly respAdvertise: string | undefined;
  readonly httpAdvertise: string | undefined;
  /** All founding members of a new cluster, this one among them; undefined for a cluster of one. */
  readonly cluster: readonly ClusterMember[] | undefined;
  /** `host:port` of members of a running cluster that a new node is to enter; undefined for none. */
  readonly join: readonly string[] | undefined;
  /** Holds what the nodes of a cluster know each other by; undefined when they prove nothing. */
  readonly clusterSecretFile: string | undefined;
  /** The same itself. */
  readonly clusterSecret: string | undefined;
  /** Of the user `default`, in a cluster whose users nobody has changed yet. */
  readonly password: string | undefined;
  /** Holds the same. */
  readonly passwordFile: string | undefined;
  /** Nodes that may fail together have one: a rack, a room, an availability zone. */
  readonly zone: string | undefined;
  readonly replicas: number;
  readonly partitions: number;
  /** Seconds that another node may be silent before it is suspect, and before it is inactive. */
  readonly suspectAfter: number;
  readonly inactiveAfter: number;
  /** Seconds that another node may be away before its replicas are made anew elsewhere. */
  readonly replaceAfter: number;
  /** Whether leaders come to this node when nearly all commands do. */
  readonly leaders: "follow" | "even";
  /** When large writes are compressed. */
  readonly compression: "auto" | "always" | "never";
  /** Bytes. */
  readonly maxValueSize: number;
  /** Bytes of all keyspaces in memory on this node; undefined: by the memory there is. */
  readonly memoryKeyspacesSize: number | undefined;
  /** Clients at once, on RESP and HTTP together. */
  readonly maxClients: number;
  /** Whom clients of Redis clusters are told to be masters. */
  readonly clusterMasters: "one" | "leaders";
  /** Whose clients `PUBSUB NUMSUB` counts. */
  readonly subscriberCounts: "cluster" | "node";
  /** Files of TLS for clients: this node's certificate and key, and who signs those of clients. */
  readonly tlsCert: string | undefined;
  readonly tlsKey: string | undefined;
  readonly tlsCa: string | undefined;
  /** Of clients on other machines; undefined for `refuse` where there is a certificate. */
  readonly plaintext: "allow" | "refuse" | undefined;
  readonly readMode: "quorum" | "lease";
  readonly logLevel: "debug" | "info" | "warn" | "error";
  /** Throw this node's data away and fetch it from the other replicas. */
  readonly rebuild: boolean;
}

export type OptionKey = keyof NodeConfig;

/** What a value may be; `schemas.ts` has the check of each. */
export type OptionKind =
  | {
      readonly type:
        | "node-id"
        | "directory"
        | "file"
        | "secret"
        | "host"
        | "address"
        | "addresses"
        | "members"
        | "names"
        | "origins"
        | "switch";
    }
  | { readonly type: "port"; readonly canBeOff: boolean }
  | { readonly type: "count" | "size" | "seconds"; readonly min: number; readonly max: number }
  | { readonly type: "choice"; readonly choices: readonly string[] };

export interface OptionSpec<T> {
  readonly kind: OptionKind;
  /** What help writes after the flag; undefined for a switch. */
  readonly placeholder?: string;
  readonly default: T;
  /** Help's word for the default where the value itself says little. */
  readonly defaultText?: string;
  readonly help: string;
  /** Neither a flag, which every user of the machine can see, nor a key of the file. */
  readonly isVariableOnly?: boolean;
}

const MIB = 1_048_576;
export const PEER_PORT = 7380;

export const OPTIONS: { readonly [K in OptionKey]: OptionSpec<NodeConfig[K]> } = {
  id: {
    kind: { type: "node-id" },
    placeholder: "<name>",
    default: undefined,
    defaultText: "n1, or what the joined cluster says",
    help: "the node's name, unique in its cluster; kept in the data directory",
  },
  data: {
    kind: { type: "directory" },
    placeholder: "<dir>",
    default: "./data",
    help: "where the data lives",
  },
  host: {
    kind: { type: "host" },
    placeholder: "<address>",
    default: "127.0.0.1",
    help: "the address to listen on; for other machines with a password, and a cluster secret",
  },
  respPort: {
    kind: { type: "port", canBeOff: true },
    placeholder: "<port>",
    default: 6380,
    help: "port for RESP; 0 for any free one, off for none",
  },
  httpPort: {
    kind: { type: "port", canBeOff: true },
    placeholder: "<port>",
    default: 8000,
    help: "port for HTTP; 0 for any free one, off for none",
  },
  httpHost: {
    kind: { type: "names" },
    placeholder: "<names>",
    default: [],
    defaultText: "the node's own names",
    help: "further names that HTTP answers to, as db.example.com,db: those of a proxy in front of it",
  },
  httpOrigin: {
    kind: { type: "origins" },
    placeholder: "<urls>",
    default: [],
    defaultText: "none",
    help: "pages elsewhere that may use HTTP, as https://app.example.com",
  },
  peerPort: {
    kind: { type: "port", canBeOff: false },
    placeholder: "<port>",
    default: undefined,
    defaultText: "7380",
    help: "port for the other nodes; a node that is alone opens it if it has a secret, or if this is given",
  },
  advertise: {
    kind: { type: "address" },
    placeholder: "<host:port>",
    default: undefined,
    defaultText: "--host and --peer-port",
    help: "where the other nodes reach this one",
  },
  respAdvertise: {
    kind: { type: "address" },
    placeholder: "<host:port>",
    default: undefined,
    defaultText: "the host of --advertise and --resp-port",
    help: "where clients reach this node by RESP, as clients of clusters are told",
  },
  httpAdvertise: {
    kind: { type: "address" },
    placeholder: "<host:port>",
    default: undefined,
    defaultText: "the host of --advertise and --http-port",
    help: "where clients reach this node by HTTP",
  },
  cluster: {
    kind: { type: "members" },
    placeholder: "<members>",
    default: undefined,
    defaultText: "a cluster of one",
    help: "all members of a new cluster, as n1=host:port,n2=host:port; later starts need it no more",
  },
  join: {
    kind: { type: "addresses" },
    placeholder: "<addresses>",
    default: undefined,
    defaultText: "none",
    help: "peer addresses of nodes whose cluster a new node enters, as host:port,host:port",
  },
  clusterSecretFile: {
    kind: { type: "file" },
    placeholder: "<file>",
    default: undefined,
    defaultText: "none",
    help: "what the nodes of a cluster know each other by, as minikey secret makes it",
  },
  clusterSecret: {
    kind: { type: "secret" },
    placeholder: "<secret>",
    default: undefined,
    help: "the content of such a file",
    isVariableOnly: true,
  },
  password: {
    kind: { type: "secret" },
    placeholder: "<password>",
    default: undefined,
    help: "the password of the user default in a new cluster",
    isVariableOnly: true,
  },
  passwordFile: {
    kind: { type: "file" },
    placeholder: "<file>",
    default: undefined,
    help: "a file that holds it",
    isVariableOnly: true,
  },
  zone: {
    kind: { type: "node-id" },
    placeholder: "<name>",
    default: undefined,
    defaultText: "none",
    help: "where the node is, as rack1: copies are kept in different zones; every start needs it",
  },
  replicas: {
    kind: { type: "count", min: 1, max: SHAPE_LIMITS.replicas },
    placeholder: "<n>",
    default: 3,
    help: "copies of every key in a new cluster",
  },
  partitions: {
    kind: { type: "count", min: 1, max: SHAPE_LIMITS.partitions },
    placeholder: "<n>",
    default: 12,
    help: "parts that a new cluster's keys are divided into",
  },
  suspectAfter: {
    kind: { type: "seconds", min: 2, max: 3_600 },
    placeholder: "<time>",
    default: 2,
    defaultText: "2s",
    help: "how long a node may be silent before it is suspect, and given no copies",
  },
  inactiveAfter: {
    kind: { type: "seconds", min: 2, max: 3_600 },
    placeholder: "<time>",
    default: 5,
    defaultText: "5s",
    help: "how long a node may be silent before it is inactive",
  },
  replaceAfter: {
    kind: { type: "seconds", min: 1, max: 30 * 86_400 },
    placeholder: "<time>",
    default: 600,
    defaultText: "10m",
    help: "how long a node may be away before its copies are made anew on others, as 90s, 10m, 6h or 7d",
  },
  leaders: {
    kind: { type: "choice", choices: ["follow", "even"] },
    placeholder: "<where>",
    default: "follow",
    help: "follow: this node leads a keyspace when nearly all its commands come here; even: its share only",
  },
  compression: {
    kind: { type: "choice", choices: ["auto", "always", "never"] },
    placeholder: "<when>",
    default: "auto",
    help: "of large writes, in the log and between nodes; auto: while the network is the limit",
  },
  maxValueSize: {
    kind: { type: "size", min: 1024, max: 64 * MIB },
    placeholder: "<size>",
    default: 8 * MIB,
    defaultText: "8mb",
    help: "the longest value, as 512kb or 8mb",
  },
  memoryKeyspacesSize: {
    kind: { type: "size", min: MIB, max: 65_536 * 1024 * MIB },
    placeholder: "<size>",
    default: undefined,
    defaultText: "3/4 of the memory",
    help: "what keyspaces in memory may hold on this node, as 4gb",
  },
  maxClients: {
    kind: { type: "count", min: 1, max: 1_000_000 },
    placeholder: "<n>",
    default: 10_000,
    help: "clients at once, on RESP and HTTP together; fewer where the limit on open files is low",
  },
  clusterMasters: {
    kind: { type: "choice", choices: ["one", "leaders"] },
    placeholder: "<which>",
    default: "leaders",
    help: "masters that clients of Redis clusters see: leaders fails over, one counts keys once",
  },
  subscriberCounts: {
    kind: { type: "choice", choices: ["cluster", "node"] },
    placeholder: "<whose>",
    default: "cluster",
    help: "whom PUBSUB NUMSUB counts; node: for clients of Redis clusters, which add the nodes up",
  },
  tlsCert: {
    kind: { type: "file" },
    placeholder: "<file>",
    default: undefined,
    defaultText: "no TLS",
    help: "this node's certificate (PEM): clients may speak TLS, on the same ports",
  },
  tlsKey: {
    kind: { type: "file" },
    placeholder: "<file>",
    default: undefined,
    defaultText: "none",
    help: "the certificate's private key",
  },
  tlsCa: {
    kind: { type: "file" },
    placeholder: "<file>",
    default: undefined,
    defaultText: "none are asked for",
    help: "who signs the certificates of clients",
  },
  plaintext: {
    kind: { type: "choice", choices: ["allow", "refuse"] },
    placeholder: "<which>",
    default: undefined,
    defaultText: "refuse where there is a certificate",
    help: "what becomes of clients on other machines that do not speak TLS",
  },
  readMode: {
    kind: { type: "choice", choices: ["quorum", "lease"] },
    placeholder: "<mode>",
    default: "quorum",
    help: "how reads are confirmed: quorum asks a majority, lease trusts clocks",
  },
  logLevel: {
    kind: { type: "choice", choices: ["debug", "info", "warn", "error"] },
    placeholder: "<level>",
    default: "info",
    help: "the least important messages to log",
  },
  rebuild: {
    kind: { type: "switch" },
    default: false,
    help: "throw this node's data away, once the cluster can do without it, and fetch it from the other replicas",
  },
};

export const OPTION_KEYS = Object.keys(OPTIONS) as readonly OptionKey[];

/** The file's place has a flag and a variable, and is no key of the file. */
export const CONFIG_FILE_KEY = "config";

/** `respPort` → `--resp-port` */
export function flagOf(key: string): string {
  return `--${key.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** `respPort` → `MINIKEY_RESP_PORT` */
export function variableOf(key: string): string {
  return `${VARIABLE_PREFIX}${key.replaceAll(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase()}`;
}

/** The variable of what somebody gave as a flag or a key of the file, where only a variable may have it. */
export function variableInstead(name: string): string | undefined {
  const key = OPTION_KEYS.find((one) => one === name || flagOf(one) === name);
  return key !== undefined && OPTIONS[key].isVariableOnly === true ? variableOf(key) : undefined;
}

export const VARIABLE_PREFIX = "MINIKEY_";
