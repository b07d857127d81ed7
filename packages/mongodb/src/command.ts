/**
 * A command of MongoDB's protocol on its way through the gateway:
 *
 *   stream ─▶ message ─▶ connection (hello, login) ─▶ sessions (transactions, repeated writes) ─▶ handler ─▶ executor
 */
import type { DocumentValue, Turns } from "@kvs/codec";
import type { CancelSignal, ErrorDetails, KvsError, Soon } from "@kvs/env";
import type { DatabaseExecutor, Executor, GatewayClient, RequestContext } from "@kvs/protocol";

export interface Command {
  /** The first name of its body, as it was sent. */
  readonly name: string;
  /** Its `$db`. */
  readonly database: string;
  readonly body: CommandBody;
  /** The same text for all connections of one account. Cursors and sessions serve only the owner that opened them. */
  readonly owner: string;
  /** What the account may do beyond databases, whose executors check rights themselves. */
  readonly caller: Pick<GatewayClient, "forward" | "isAdministrator" | "mayReadStats"> &
    Partial<
      Pick<
        GatewayClient,
        | "isRuled"
        | "mayFindIn"
        | "rightsOfRoles"
        | "freePageBytes"
        | "principal"
        | "remote"
        | "appName"
        | "shareOwner"
        | "newCursorCharge"
      >
    >;
  /** Set when the connection has closed, or the command is killed. */
  readonly signal: CancelSignal;
  /** As `RequestContext.kill`. Absent for a command that reaches no data. */
  readonly kill?: CancelSignal | undefined;
  /** When its `maxTimeMS` ends, on the monotonic clock. */
  readonly deadlineMs?: number;
  /** The database behind all guards of the server. @throws {KvsError} if the caller may not use it. */
  open(database: string): Soon<DatabaseUse>;
}

/** The members of a command. Each is converted from BSON when it is asked for. */
export interface CommandBody {
  /** In the order in which they were sent; those of document sequences come last. */
  readonly names: readonly string[];
  /** As `decodeExact` gives it. */
  value(name: string): DocumentValue | undefined;
  /** As `value`, of a short string, an int or a boolean, which need no conversion. `undefined` for all else; it never throws. */
  scalar?(name: string): DocumentValue | undefined;
  /** In the stored encoding. */
  stored(name: string): Uint8Array | undefined;
  /** The documents of an array or a document sequence, each in the stored encoding. */
  list(name: string): readonly Uint8Array[] | undefined;
  /** As `list`, for the statements of a write. A statement that KVS cannot convert does not fail the others. */
  statements?(name: string, turns: Turns): Soon<readonly (Uint8Array | Refusal)[]> | undefined;
}

/** Why a statement could not be converted. It is no `Error`, because one command can have 100,000. */
export class Refusal {
  readonly code: string;
  readonly message: string;
  readonly details: ErrorDetails;

  constructor({ code, message, details }: KvsError) {
    this.code = code;
    this.message = message;
    this.details = details;
  }
}

/** A use of a database, which may outlive the connection that opened it, as cursors and transactions do. */
export interface DatabaseUse {
  readonly executor: DatabaseExecutor;
  /** Called once. */
  release(): void;
}

/** Where a handler executes the requests of its command. */
export interface Scope {
  /** The command's database, or its transaction. */
  readonly executor: Executor;
  /** Carries deadline, consistency and cancellation. */
  readonly context: RequestContext;
  readonly isInTransaction: boolean;
  /** Of a transaction: the same signal for all its commands, set when it ends. Its cursors end with it. */
  readonly transactionEnd?: CancelSignal | undefined;
  /** Whether the server shuts down. Absent in a transaction. */
  readonly isClosing?: () => boolean;
  /** Works on another database in the same way: alone, or within the same transaction. */
  readonly within?: <T>(database: string, work: (executor: Executor) => Promise<T>) => Promise<T>;
  /** Keeps `executor` usable after the command, until the returned function is called. */
  keep(): () => void;
}

/**
 * The members of an answer; `ok: 1` is added. Values are those of documents. An `Encoded` and a `Found` go from the
 * stored encoding to BSON without being decoded.
 */
export type Reply = Readonly<Record<string, unknown>>;

/** @throws {KvsError} which the connection turns into MongoDB's form of an error. */
export type Handler = (command: Command, scope: Scope) => Soon<Reply>;
