/**
 * Passes a pipeline that writes from a follower to the leader. MongoDB's drivers send `$out` and `$merge` to a secondary if the
 * application prefers secondaries, and do not try the primary afterwards.
 *
 *   follower                                    leader
 *   POST /cluster/write {id, order} ──────────▶ runs it for the caller, behind its own guards
 *                 ◀──────────────────────────── 200 and the result; or 202 after a second, for an exchange of HTTP is short
 *   POST /cluster/write {id} ─────────────────▶ waits for another second …
 *
 * 1. Where a login is needed, the sender must have the certificate of a node that holds data, and the leader believes
 *    the caller's name. Where none is needed, the write is anonymous. Users are refused: their limits of rates do not apply here.
 * 2. The order is sent once. Where an answer is lost or the leader changes, the outcome is unknown.
 * 3. A write that nobody asks about any more is canceled.
 * 4. Once its command is killed, the follower adds `isKilled` to its questions. It still waits for the result, which says
 *    whether anything was written.
 */
import {
  type DocumentValue,
  decodeDocument,
  encodeBase64,
  encodeDocument,
} from "@kvs/codec/internal";
import {
  CancelSource,
  type CancelSignal,
  type HttpRequest,
  type HttpResponse,
  KvsError,
  type KvsErrorOptions,
  type Timer,
  isKvsError,
  throwIfCanceled,
  withoutCode,
} from "@kvs/env/internal";
import {
  type AggregateIntoRequest,
  Encoded,
  type Principal,
  type RequestContext,
  checkDatabaseName,
  protocolError,
} from "@kvs/protocol/internal";
import { plainAddress } from "../base/networks.ts";
import { admit } from "../calls/admit.ts";
import { type SentOrder, type WriteQuestion } from "../calls/call-messages.ts";
import { NODE_CALLS, WRITE_SILENT_MS } from "../calls/node-calls.ts";
import { send } from "../calls/send.ts";
import { type Origin } from "../login/login-log.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";
import { GatewayLogin } from "./gateway-login.ts";

/** How long the leader holds one question. */
const HOLD_MS = 1000;
/** Each holds its pipeline, outside the memory of requests. */
const WRITES_MAX = 64;

/** A write, and whom it is for. */
interface Order {
  readonly principal: Principal;
  /** As `Caller.client`. */
  readonly client: string;
  readonly database: string;
  readonly request: AggregateIntoRequest;
  /** As in `RequestContext`. */
  readonly insertionOrder?: boolean | undefined;
}

type Result =
  // The version is that of its last commit, and absent if it committed nothing.
  | { readonly hasWritten: boolean; readonly version?: number | undefined }
  | { readonly error: KvsErrorOptions & { readonly code: string; readonly text: string } };

/**
 * Has the leader execute a write that this node has refused.
 *
 * @param refusal That `NOT_LEADER`. It is thrown if no leader takes the write.
 */
export async function forwardToLeader(
  host: GatewayDependencies,
  { request, ...caller }: Order,
  {
    refusal,
    signal,
    kill,
    onCommit,
  }: { readonly refusal: KvsError } & Pick<RequestContext, "signal" | "kill" | "onCommit">,
): Promise<boolean> {
  const { members, nodeName } = host.cluster.status();
  const leader = members.find(({ isLeader, name }) => isLeader && name !== nodeName);
  if (leader === undefined) throw refusal;
  if (host.logins.isNeeded && host.tlsListener === undefined) {
    const message =
      "this node is not the leader, and cannot forward a user's write to the leader without " +
      'TLS; run $out and $merge with the read preference "primary"';
    throw new KvsError(refusal.code, message, refusal);
  }
  const { collection, into, reads, bypassValidation = false, pipeline } = request;
  const order = { ...caller, collection, into, reads, bypassValidation, pipeline: pipeline.bytes };
  const id = encodeBase64(host.environment.random.fill(new Uint8Array(16)));
  let answer = await ask(host, leader.address, { id, order });
  // A busy leader has refused the order.
  if (answer.status !== 200 && answer.status !== 202) throw refusal;
  while (answer.status === 202) {
    throwIfCanceled(signal);
    answer = await ask(host, leader.address, { id, isKilled: kill?.aborted === true });
  }
  return readResult(answer, onCommit);
}

/** Reads the leader's last answer. @returns Whether something was written. */
function readResult(answer: HttpResponse, onCommit: RequestContext["onCommit"]): boolean {
  if (answer.status !== 200 || answer.body === undefined) throw lostTrack(undefined);
  const result = decodeDocument(answer.body) as unknown as Result;
  if ("error" in result) throw new KvsError(result.error.code, result.error.text, result.error);
  if (result.version !== undefined) onCommit?.(result.version);
  return result.hasWritten;
}

async function ask(
  host: GatewayDependencies,
  address: string,
  message: WriteQuestion,
): Promise<HttpResponse> {
  // A message that cannot be encoded was not sent, so that error must not say that the outcome is unknown.
  const answer = send(host.amongNodes, NODE_CALLS.forwardedWrite, address, { message });
  try {
    return await answer;
  } catch (error) {
    throw isKvsError(error) ? lostTrack(error) : error;
  }
}

function lostTrack(cause: unknown): KvsError {
  const message =
    "the connection to the leader was lost while the pipeline was running; check whether its results were written";
  return protocolError("NOT_LEADER", message, { outcome: "unknown", retryable: false, cause });
}

function killed(): KvsError {
  const message = "the operation was killed on the node that forwarded it";
  return protocolError("OPERATION_KILLED", message);
}

interface RunningWrite {
  readonly result: Promise<Result>;
  readonly cancel: CancelSource;
  readonly kill: CancelSource;
  /** Cancels and forgets it. */
  silence: Timer | undefined;
}

/** The leader's side. */
export class ForwardedWrites {
  readonly #host: GatewayDependencies;
  /** By the id that the follower has drawn. */
  readonly #running = new Map<string, RunningWrite>();

  constructor(host: GatewayDependencies) {
    this.#host = host;
  }

  async answer(request: HttpRequest): Promise<HttpResponse> {
    const { identity, remote } = request;
    const address = plainAddress(remote.host);
    const details = { operation: "write" };
    const origin: Origin = { connection: 0, address, identity, action: "http", details };
    try {
      const { logins, cluster } = this.#host;
      const sender = await logins.withoutCredentials(origin);
      const receiver = { proof: "data-node-if-login-needed", cluster, sender } as const;
      const admitted = admit(NODE_CALLS.forwardedWrite, request, receiver);
      if (admitted.type === "refused") {
        if (admitted.status === 403) logins.log.accepted(origin, sender, "FORBIDDEN");
        return { status: admitted.status };
      }
      const { id, order, isKilled } = admitted.message;
      if (order !== undefined && !this.#running.has(id)) {
        if (this.#running.size >= WRITES_MAX || this.#host.isClosing()) return { status: 503 };
        if (sender.type === "node") logins.log.accepted(origin, sender);
        const [cancel, kill] = [new CancelSource(), new CancelSource()];
        const result = this.#run(orderOf(order, sender), cancel, kill.signal);
        this.#running.set(id, { result, cancel, kill, silence: undefined });
      }
      return await this.#hold(id, isKilled);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return { status: error.code === "UNAUTHENTICATED" ? 401 : 400 };
    }
  }

  close(): void {
    for (const id of this.#running.keys()) this.#forget(id);
  }

  async #hold(id: string, isKilled: boolean | undefined): Promise<HttpResponse> {
    const write = this.#running.get(id);
    if (write === undefined) return { status: 410 };
    if (isKilled === true) write.kill.cancel(killed());
    const { clock } = this.#host.environment;
    write.silence?.cancel();
    write.silence = clock.schedule(WRITE_SILENT_MS, () => this.#forget(id));
    const held = Promise.withResolvers<undefined>();
    const timer = clock.schedule(HOLD_MS, () => held.resolve(undefined));
    const result = await Promise.race([write.result, held.promise]);
    timer.cancel();
    if (result === undefined) return { status: 202 };
    this.#forget(id);
    return { status: 200, body: encodeDocument(result as unknown as DocumentValue) };
  }

  #forget(id: string): void {
    const write = this.#running.get(id);
    this.#running.delete(id);
    write?.silence?.cancel();
    write?.cancel.cancel();
  }

  async #run(order: Order, cancel: CancelSource, kill: CancelSignal): Promise<Result> {
    const { database, request, insertionOrder } = order;
    let login: GatewayLogin | undefined;
    try {
      checkDatabaseName(database);
      const origin = { protocol: order.client.split(" ")[0]! }; // a gateway puts its name first
      login = new GatewayLogin(this.#host, { ...order, origin, end: () => cancel.cancel() });
      await login.admit(database);
      const lease = await this.#host.databases.acquire(database, login.throttle?.owner?.name);
      const use = login.open(database, lease);
      try {
        let version: number | undefined;
        const onCommit = (committed: number): void => void (version = committed);
        const context = { signal: cancel.signal, kill, insertionOrder, onCommit };
        const hasWritten = await use.executor.execute(request, context);
        return { hasWritten, version };
      } finally {
        use.release();
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const { code, outcome, retryable, details } = error;
      return { error: { code, text: withoutCode(error), outcome, retryable, details } };
    } finally {
      login?.close();
    }
  }
}

/** Rule 1. */
function orderOf(order: SentOrder, sender: Principal): Order {
  const { principal, client, database, insertionOrder, ...sent } = order;
  const pipeline = new Encoded(sent.pipeline);
  return {
    principal: sender.type === "node" ? principal : sender,
    client,
    database,
    insertionOrder,
    request: { type: "aggregateInto", ...sent, pipeline, atomicity: "document" },
  };
}
