/**
 * What a server offers to a gateway: a port for another protocol, under the rules of its own. The server keeps sockets,
 * TLS, logins, limits, memory and guards. The gateway knows the messages, and calls for each of them, in this order:
 *
 *   peek, take … ─▶ reserve ─▶ peek, take … ─▶ begin ─▶ open … ─▶ send … ─▶ finish
 *
 * 1. A connection has one command at a time.
 * 2. Data are reached only through `open`, whose executors stand behind all guards.
 */
import type { DocumentObject } from "@kvs/codec";
import type { CancelSignal, KvsError } from "@kvs/env";
import type { AggregateIntoRequest } from "../requests/aggregate.ts";
import type { MemberRole, NodeLocation } from "../wire/cluster-status.ts";
import type { Batch, DatabaseExecutor, RequestContext } from "../executors/executor.ts";
import type { CursorCharge } from "../executors/request-scope.ts";
import type { ShareOwned } from "../data/transaction-options.ts";
import type { LocalReplica } from "../api/hosted-database.ts";
import type { Grant } from "../security/accounts.ts";
import type { Principal } from "../base/principal.ts";

export interface GatewayHost {
  /**
   * Listens on another port of the server's host, until the port or the server is closed.
   *
   * @throws {KvsError} `SHUTTING_DOWN`; `BAD_OPTION` if the network has no streams; as `Network.listen`.
   */
  open(options: GatewayPortOptions): Promise<GatewayPort>;
}

export interface GatewayPortOptions {
  /** Of the protocol, in lower case: for logs, metrics and the other nodes. */
  readonly name: string;
  /** 0 lets the system choose. */
  readonly port: number;
  /** Host and port at which clients reach it. Default: the host of the node's address, and the port in use. */
  readonly address?: string | undefined;
  /** A database that every account may open, because clients name it in commands about the whole server. */
  readonly commonDatabase: string;
  /** Serves a connection, which is closed once the promise fulfils. A rejection is a bug, and ends the process. */
  serve(client: GatewayClient): Promise<void>;
  /** `GatewayPort.cluster` may have changed. */
  changed(): void;
  /** The last connection has ended: the gateway releases the databases that it still uses. */
  closed(): void | Promise<void>;
}

export interface GatewayPort {
  readonly port: number;
  cluster(): GatewayCluster;
  /** How far the members have stored the log; `undefined` unless this node is the leader. */
  progress?(): GatewayProgress | undefined;
  connections(): GatewayConnections;
  readonly replica: LocalReplica | undefined;
  /**
   * A caller who may watch reads the change log on this node, which does not lead. The leader learns of it, and keeps the
   * log on.
   *
   * @param isLogOff Whether the caller waits for the log to be turned on.
   */
  noteStream(isLogOff: boolean): void;
  /**
   * Compiles a filter for small documents of the gateway's own, which it tests without a request and so for no account.
   *
   * @throws {KvsError} `QUERY_…`. So does the result, if an `$expr` fails.
   */
  compileFilter?(filter: unknown): (document: DocumentObject) => boolean;
  /** Refuses new commands, waits for those under way as `Server.close` does, and ends the connections. */
  close(): Promise<void>;
}

/** The replication of the log, as its leader sees it. */
interface GatewayProgress {
  /** Every write that has been answered is at or before this entry. */
  readonly commitIndex: number;
  /** For each member that holds data, the last entry on its disk. */
  readonly storedIndexes: readonly number[];
}

/** Of one port. */
export interface GatewayConnections {
  readonly openCount: number;
  readonly openMax: number;
  /** Those with a command under way, greetings aside. */
  readonly busyCount: number;
  readonly acceptedCount: number;
}

/** The cluster as this node sees it. */
export interface GatewayCluster {
  readonly term: number;
  /** As in the cluster's status. A promotion raises it, and the terms begin again. */
  readonly timelineStart?: number | undefined;
  /** Whether this node takes writes. A new leader does so a moment after its election, and none while it hands over. */
  readonly isLeading: boolean;
  readonly isClosing: boolean;
  /** Whether this node is about to close. It should get no new reads, and still serves them. */
  readonly isDraining?: boolean;
  /** In the order of their names. This node is missing while it joins, and once it has left. */
  readonly members: readonly GatewayMember[];
  /** The read replicas that are ready, with the role of learners. Absent if there is none. */
  readonly replicas?: readonly GatewayMember[];
}

export interface GatewayMember extends Pick<NodeLocation, "region" | "zone"> {
  /** Of its port for the same protocol; `undefined` if it has none, or has not answered yet. */
  readonly address: string | undefined;
  readonly role: MemberRole;
  readonly isLeader: boolean;
  readonly isSelf: boolean;
}

/**
 * What a command may be refused for.
 *
 * | kind | needs a login | rates and admission | a closing server |
 * |---|---|---|---|
 * | `greeting` | no | no | takes it |
 * | `release`: closes a cursor or rolls back | yes | no | takes it |
 * | `commit` | yes | no | refuses it |
 * | `step`: of a cursor | yes | yes | takes it, and waits for the next |
 * | `work` | yes | yes | refuses it |
 */
export type GatewayCommandKind = "greeting" | "release" | "commit" | "step" | "work";

export interface GatewayClient extends ShareOwned {
  /** The connection as logs name it. */
  readonly id: number;
  readonly remote: { readonly host: string; readonly port: number };
  /** Set when the connection has closed. */
  readonly signal: CancelSignal;
  /** What the client calls its software, for the audit log. */
  software: string;
  /** What it calls its application, for the list of operations. Both are read at the login. */
  appName: string | undefined;
  /** Whether it must log in, and has not. */
  readonly isStranger: boolean;
  /** `undefined` before a login, or before the first command that needs none. */
  readonly principal: Principal | undefined;
  readonly roles: readonly string[];
  /** Whether it may change the accounts, and so give itself every right. Without logins, everybody may. */
  readonly isAdministrator: boolean;
  /** Whether it has the right `stats` in some database, and so may read the counters of the whole server. */
  readonly mayReadStats: boolean;
  /** Whether it has the access `ruled` in some database. */
  readonly isRuled?: boolean;
  /** Whether it has the right `watch` somewhere, without rules. */
  readonly mayWatch?: boolean;
  /** Whether its roles let it read every collection of a database. */
  mayFindIn(database: string): boolean;
  /** What roles allow in each place that one of their grants names. Show it only to those who may know the roles. */
  rightsOfRoles?(roles: readonly string[]): GatewayRights[];
  /**
   * The bytes of the free pages in this node's store; `undefined` if the server's databases are a program's own.
   *
   * @throws {KvsError} `FORBIDDEN` without the right `compact`.
   */
  freePageBytes?(): number | undefined;
  /** Stands for the account, on every node. It stays when the password changes, and not when the name is used anew. */
  readonly owner: string;
  /** The longest message that the server has the memory to execute; `Infinity` if it has no limit. */
  readonly messageBytesMax: number;

  /**
   * Waits for `count` unread bytes, a few at most, and shows at least those. What a client sent before it hung up can
   * still be read; after that, and once the server has hung up, the result is `undefined`.
   */
  peek(count: number): Uint8Array | undefined | Promise<Uint8Array | undefined>;
  /** Takes what `peek` has shown, up to `bytesMax`. */
  take(bytesMax: number): Uint8Array;
  /**
   * Waits for the memory of a message of this length, when expanded. `finish` gives it back.
   *
   * @throws {KvsError} `MEMORY_LIMIT` if the server could not even hold it.
   */
  reserve(messageBytes: number): Promise<void> | undefined;
  /**
   * Waits for the turn of a command.
   *
   * @throws {KvsError} `UNAUTHENTICATED`, `CERTIFICATE_REFUSED`, `RATE_LIMITED`, `OVERLOADED`, `MEMORY_LIMIT`,
   *   `SHUTTING_DOWN`, `CANCELED`: the command must not be executed.
   */
  begin(kind: GatewayCommandKind): Promise<void> | undefined;
  /** Lists a command that has begun among the node's operations. Requests with the result as `kill` count as its parts. */
  track(command: GatewayCommand): GatewayOperation;
  /** @throws {KvsError} `BAD_DATABASE_NAME`, `FORBIDDEN`, `UNAUTHENTICATED`, `TOO_MANY_DATABASES`; as `DatabaseProvider.open`. */
  open(database: string): GatewayUse | Promise<GatewayUse>;
  /** For a new cursor of the client. */
  newCursorCharge?(): CursorCharge | undefined;
  /**
   * Has the leader execute, for this client, a pipeline that this node has refused with `NOT_LEADER`.
   *
   * @param context Its `kill` has the leader cancel the pipeline.
   * @throws {KvsError} that refusal if no leader takes it; what the leader's execution throws.
   */
  forward(
    database: string,
    request: AggregateIntoRequest,
    refusal: KvsError,
    context?: Pick<RequestContext, "kill" | "insertionOrder" | "onCommit">,
  ): Promise<boolean>;
  /** Sends an answer. While the client does not keep up, it gives a promise, which never fails. */
  send(bytes: Uint8Array): Promise<void> | undefined;
  /**
   * As `send`, for a long answer in several pieces, none of which is empty.
   *
   * @param onSent As for `ByteStream.write`, of all pieces.
   */
  sendPieces?(pieces: readonly Uint8Array[], onSent?: () => void): Promise<void>;
  /** Ends a command, also one that was refused. @param name For metrics: one of a fixed list. */
  finish(name: string, isFailed: boolean): void;
  /** Hangs up, because of what the client did. */
  end(error: KvsError): void;

  /**
   * Begins a login by SCRAM-SHA-256 with the client's first message.
   *
   * @throws {KvsError} `PROTOCOL_HANDSHAKE`, `UNAUTHENTICATED`, `RATE_LIMITED`.
   */
  logInByPassword(first: string): Promise<GatewayScram>;
  /** Logs in as the user of the certificate's common name. @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`. */
  logInByCertificate(): Promise<void>;
  logOut(): void;
}

/** The operations that are allowed in one place, also by the grants for wider ones. An absent name means all. */
export interface GatewayRights extends Pick<Grant, "database" | "collection"> {
  readonly operations: ReadonlySet<string>;
}

export interface GatewayCommand {
  readonly name: string;
  readonly database: string;
  /** Called only for a list of operations. `members` has a few kilobytes at most; `query` is those that have a shape. */
  describe(): {
    readonly collection: string | undefined;
    readonly members: DocumentObject;
    readonly query: object;
  };
}

/** The signal that somebody has killed a command. */
export interface GatewayOperation extends CancelSignal {
  /** Takes the command off the list. */
  end(): void;
}

export interface GatewayScram {
  readonly challenge: string;
  /** Takes the client's final message, once, and gives the server's. @throws {KvsError} `UNAUTHENTICATED`, `RATE_LIMITED`. */
  finish(final: string): string;
}

/** A database behind the guards of the connection that opened it. They go on checking until it is released. */
export interface GatewayUse {
  /** Adds principal and memory limit to the context of each request. */
  readonly executor: DatabaseExecutor;
  /** Called once, at any time, also after the connection has closed. */
  release(): void;
}

/** The context of a request whose cursor a gateway keeps. */
export interface GatewayCursorContext extends RequestContext {
  /** Called if the cursor is closed before its end, also by a kill. The gateway then drops what it has read ahead. */
  readonly onCursorClosed?: ((killedFor: KvsError | undefined) => void) | undefined;
  /**
   * Called with the last step. If it returns true, the gateway may keep items of that step for later. The cursor can then
   * still be killed, until the gateway calls `end` or closes it.
   */
  readonly keepsLastStep?: ((step: Batch<unknown>, end: () => void) => boolean) | undefined;
}
