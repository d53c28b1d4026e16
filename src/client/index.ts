/**
 * `zoetrope`: the TypeScript client, for Zoetrope and for Apache ZooKeeper. Begin with `connect`,
 * which returns a `ZooKeeper`. Locks, elections and caches are in `zoetrope/recipes`.
 *
 * ```ts
 * await using zk = connect("127.0.0.1:2181");
 * await zk.set("/greeting", "hello");
 * ```
 */
export type { Acl, SessionId, Zxid } from "../../spec/vocabulary.ts";
export type { Logger, LogMessage } from "../common/io/environment.ts";
export { ErrorCode } from "../common/protocol/error-codes.ts";
export { OpCode, Perms } from "../common/protocol/opcodes.ts";
export type { Loop } from "./async-queue.ts";
export { type ClientOptions, connect } from "./connect.ts";
export type { ClientPhase } from "./connection/client-phase.ts";
export type { BackoffOptions, SessionCredentials } from "./connection/connection-options.ts";
export type { RequestDiagnostics, StateDiagnostics } from "./diagnostics.ts";
export * from "./errors.ts";
export type { WatchOptions } from "./events.ts";
export type { Limits, WaitOptions } from "./limit.ts";
export type { ClientObserver, ConnectionInfo, ReplyInfo, RequestInfo } from "./observer.ts";
export {
  ANY_VERSION,
  CREATOR_ALL_ACL,
  type CreateOptions,
  type CreateWithParents,
  type Data,
  OPEN_ACL,
  READ_ACL,
  type ReadOp,
  type ReconfigOptions,
  type TransactionOp,
} from "./operations.ts";
export type {
  AclResult,
  ChildrenResult,
  CreateResult,
  DataResult,
  MultiResult,
  ReadResult,
  Stat,
} from "./replies.ts";
export type { ClientSession, StateListener } from "./session.ts";
export type { SaslCredentials } from "./system/digest-login.ts";
export { serversFromDns } from "./system/dns.ts";
export type { TlsOptions } from "./system/socket.ts";
export type { Transaction } from "./transaction.ts";
export type {
  Format,
  FormatOption,
  InputOf,
  NodeValue,
  SchemaIssue,
  SchemaResult,
  StandardSchema,
  Update,
  ValueOf,
  WriteOptions,
} from "./values.ts";
export type { SessionState, WatchedEvent, WatchedEventType, Watcher } from "./watches.ts";
export { type ClientInfo, type Operations, type WatchType, ZooKeeper } from "./zookeeper.ts";
