import { type CancelSignal, CancelSource, type KvsError, ManyFields } from "@kvs/env/internal";
import {
  type DataRequest,
  type GatewayCommand,
  type GatewayOperation,
  type OperationDescription,
  type TransactionExecutor,
} from "@kvs/protocol";
import { type Caller } from "../base/guard.ts";
import { type RequestText } from "./request-text.ts";

/** Who has asked, without the means to end its connection. */
export type Asker = Pick<Caller, "principal" | "client" | "origin">;

/** What an operation does. A list works its description out from this, so that no request pays for one. */
export type Subject =
  | { readonly type: "request"; readonly request: DataRequest }
  | { readonly type: "command"; readonly command: GatewayCommand }
  | { readonly type: "transaction"; readonly executor: TransactionExecutor }
  /** In the place of a request whose bytes are no longer valid, or not known. */
  | { readonly type: "text"; readonly text: RequestText };

export interface OperationFacts {
  readonly type: OperationDescription["type"];
  readonly asker: Asker;
  readonly database: string | undefined;
  readonly subject: Subject;
  readonly beganMs: number;
}

/** A request, cursor, transaction or index build. It is its own signal, which `kill` sets. */
export class Operation extends ManyFields implements CancelSignal, GatewayOperation {
  readonly id: number;
  readonly type: OperationFacts["type"];
  readonly asker: Asker;
  readonly database: string | undefined;
  readonly beganMs: number;
  /** `undefined` once it has ended: a cursor keeps the signal of its command, and must not keep that message. */
  subject: Subject | undefined;
  /** The transaction in which it runs. */
  transaction: Operation | undefined = undefined;
  /** Of a cursor: the gateway's command that has opened it. */
  command: Operation | undefined = undefined;
  /** Since when a cursor or an index build waits for its client; `undefined` while it works. */
  idleSinceMs: number | undefined = undefined;
  /** When `WriteDeadlines` stops its write. */
  deadlineMs: number | undefined = undefined;
  reason: KvsError | undefined = undefined;
  readonly #listed: Pick<Set<Operation>, "delete">;
  /** Made for the first listener. Most operations have none. */
  #source: CancelSource | undefined = undefined;
  #callerGone: CancelSignal | undefined = undefined;
  #onCallerGone: (() => void) | undefined = undefined;

  constructor(id: number, facts: OperationFacts, listed: Pick<Set<Operation>, "delete">) {
    super();
    this.id = id;
    this.type = facts.type;
    this.asker = facts.asker;
    this.database = facts.database;
    this.beganMs = facts.beganMs;
    this.subject = facts.subject;
    this.#listed = listed;
  }

  get aborted(): boolean {
    return this.reason !== undefined;
  }

  get hasEnded(): boolean {
    return this.subject === undefined;
  }

  /** The id of the transaction that it is, or runs in. */
  get transactionId(): string | undefined {
    const { subject } = this.transaction ?? this;
    return subject?.type === "transaction" ? subject.executor.id : undefined;
  }

  addEventListener(type: "abort", listener: () => void): void {
    if (!this.aborted)
      (this.#source ??= new CancelSource()).signal.addEventListener(type, listener);
  }

  removeEventListener(type: "abort", listener: () => void): void {
    this.#source?.signal.removeEventListener(type, listener);
  }

  /** A second call changes nothing. */
  kill(reason: KvsError): void {
    if (this.aborted) return;
    this.reason = reason;
    this.#source?.cancel(reason);
  }

  /** Kills a write when its caller goes, if its deadline could still stop it then. */
  watchCaller(callerGone: CancelSignal): void {
    const stop = (): void => {
      if (this.deadlineMs !== undefined) this.kill(callerGone.reason as KvsError);
    };
    if (callerGone.aborted) return stop();
    callerGone.addEventListener("abort", stop);
    this.#callerGone = callerGone;
    this.#onCallerGone = stop;
  }

  end(): void {
    this.#callerGone?.removeEventListener("abort", this.#onCallerGone!);
    this.subject = undefined;
    this.#listed.delete(this);
  }
}
