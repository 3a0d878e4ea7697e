/** The package `minikeydb`: a database to start inside a program, and a client of a running cluster. */
export { ERROR_CLASSES, type ErrorCode, type Outcome } from "../core/errors.js";
export {
  Client,
  type CommandOptions,
  type ComputeOptions,
  type KeyspaceOptions,
  type MessageListener,
  type PutOptions,
  type ReadOptions,
  type ScanBufferOptions,
  type ScanOptions,
  type WriteOptions,
} from "./client.js";
export { type ConnectOptions, connect } from "./connect.js";
export type { LogLevel, LogLine } from "./log-lines.js";
export type { Password } from "./login.js";
export { MinikeyError } from "./minikey-error.js";
export { type EmbeddedNode, type MemberOptions, type StartNodeOptions, startNode } from "./start-node.js";
export type { TlsOptions } from "./tls.js";
export type { Json, KeyInput, KeyspaceEntry, PlainReply, StoredEntry, ValueInput } from "./values.js";
