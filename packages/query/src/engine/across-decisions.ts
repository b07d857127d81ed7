/**
 * A store's side of transactions across stores, as their home and as a participant. transaction-across.ts of `@kvs/protocol`
 * tells the protocol and its invariants.
 *
 *   key    space 7, id (32 digits), secret (32 digits)
 *   value  the timelines of the participants, with commas between them
 *
 * Format: docs/formats/across.md.
 */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import {
  type AcrossDecision,
  type AcrossKey,
  type AcrossOutcome,
  type AcrossParty,
  type Answers,
  type DataRequest,
  type Enlistment,
  PARTICIPANTS_MAX,
  type RequestOf,
  acrossGlobalId,
  acrossPartOf,
  deliverDecisions,
  preparedParts,
  protocolError,
  resolveParts,
} from "@kvs/protocol/internal";
import { type Mutation, type Transaction, UNORDERED } from "@kvs/txn/internal";
import { BackgroundTask } from "../rows/background-task.ts";
import { type RowStore } from "../rows/row-store.ts";
import { SPACE_DECISIONS, keyOfRow, rowKey, rowRange } from "../rows/rows.ts";
import { type StoreTimeline } from "./store-timeline.ts";

/** A participant asks about what has stayed prepared from one round to the next. A living client needs milliseconds. */
const ROUND_MS = 1000;
/** Between two deliveries of the decisions that a home still stores. Only space depends on them. */
const DELIVERY_MS = 30_000;
/** Decisions that are no longer needed wait so long, or until they are so many, and are then removed by one commit. */
const FORGET_MS = 500;
const FORGET_ROWS = 1000;
/** The decisions in one answer. */
const LISTED_ROWS = 256;
const DIGITS = /^[\da-f]{32}$/;

export interface AcrossDependencies {
  readonly rows: RowStore;
  /** Absent if the store cannot take part. */
  readonly timeline: StoreTimeline | undefined;
  /** The other stores that this one may ask. The list is read for each round of questions, so its owner may change it. */
  readonly peers: readonly AcrossParty[];
}

export class AcrossDecisions {
  readonly #deps: AcrossDependencies;
  readonly #rows: RowStore;
  readonly #resolving: BackgroundTask;
  readonly #delivering: BackgroundTask;
  readonly #forgetting: BackgroundTask;
  /** The keys of the rows to remove, by id. */
  readonly #forgotten = new Map<string, Uint8Array>();
  /** What was prepared in the previous round, by global id, and whether the log has a warning about it. */
  #waiting = new Map<string, boolean>();
  /** Each rejects a question to a peer that is under way. */
  readonly #questions = new Set<(error: unknown) => void>();
  #isStopped = false;

  constructor(deps: AcrossDependencies) {
    const { clock } = deps.rows;
    this.#deps = deps;
    this.#rows = deps.rows;
    this.#resolving = new BackgroundTask(clock, () => this.#resolve());
    this.#delivering = new BackgroundTask(clock, () => this.#deliver());
    this.#forgetting = new BackgroundTask(clock, () => this.#removeForgotten());
  }

  /** Takes up what earlier leaders, or earlier runs of the program, have left. */
  async start(): Promise<void> {
    if (this.#rows.transactions.stats().inDoubt > 0) this.#resolving.wake(ROUND_MS);
    if ((await this.list(undefined)).length > 0) this.#delivering.wake(DELIVERY_MS);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const reject of this.#questions) reject(stopped());
    await Promise.all([this.#resolving, this.#delivering, this.#forgetting].map((t) => t.stop()));
    await this.#removeForgotten().catch((error: unknown) => {
      if (!isKvsError(error)) throw error; // otherwise the next engine delivers them again
    });
  }

  /** @throws {KvsError} `TXN_PREPARE_UNSUPPORTED`. */
  async enlist({ id }: Transaction): Promise<Enlistment> {
    const { timeline } = this.#deps;
    void this.#rows.transactions.prepared; // throws in a store that only reads
    if (timeline === undefined)
      throw protocolError("BAD_OPTION", "this store cannot take part in transactionAcross");
    // The ids of an engine's transactions begin with a random text of its own.
    const engine = id.slice(0, id.lastIndexOf("-"));
    return { timeline: await timeline.begin(), engine, isServer: timeline.isServer };
  }

  /** Writes the decision in the home's transaction. An optimistic transaction locks the row at once, too. */
  async record(transaction: Transaction, decision: AcrossDecision): Promise<undefined> {
    const { participants } = decision;
    const key = decisionKey(decision);
    if (participants.length > PARTICIPANTS_MAX) throw malformed();
    if (!participants.every((each) => DIGITS.test(each))) throw malformed();
    await transaction.lock(key);
    await transaction.put(key, encodeUtf8(participants.join()));
    this.#delivering.wake(DELIVERY_MS);
  }

  /** Call it when a transaction is about to be prepared. */
  notePrepare(request: RequestOf<"prepare">): void {
    if (acrossPartOf(request) !== undefined) this.#resolving.wake(ROUND_MS);
  }

  /**
   * Waits until the home's transaction has ended, and says how.
   *
   * "Aborted" is answered only after the removal of the missing row is committed. A deposed leader also finds no row if its
   * successor has committed one, and it cannot commit.
   */
  async ask(request: RequestOf<"askDecision">): Promise<AcrossOutcome> {
    const key = decisionKey(request);
    const isHome = await this.#isOn(request.timeline);
    let outcome: AcrossOutcome = "committed";
    await this.#rows.write([key], async (): Promise<Mutation[]> => {
      if ((await this.#rows.readForWrite(key)) !== undefined) return [];
      outcome = isHome ? "aborted" : "other-timeline";
      return isHome ? [{ type: "delete", key }] : [];
    });
    return outcome;
  }

  /** Decides what this store has prepared. It answers with the decision that holds, which may be the other one. */
  async apply(request: RequestOf<"applyDecision">): Promise<AcrossOutcome> {
    const { id, secret, participant, isCommit, timeline } = request;
    if (!DIGITS.test(id) || participant >= PARTICIPANTS_MAX) throw malformed();
    if (timeline !== undefined && !(await this.#isOn(timeline))) return "other-timeline";
    const { prepared } = this.#rows.transactions;
    const globalId = acrossGlobalId(id, participant);
    const check = (coordinator: string): void => {
      if (acrossPartOf({ globalId, coordinator })?.secret === secret) return;
      throw protocolError(
        "FORBIDDEN",
        `only the client that prepared transaction ${globalId} can commit it or roll it back`,
      );
    };
    try {
      if (isCommit) return await this.#commit(globalId, check);
      return (await prepared.rollback(globalId, check)).outcome === "barred"
        ? "unknown"
        : "aborted";
    } catch (error) {
      if (!isKvsError(error, "TXN_PREPARED_DECIDED")) throw error;
      return error.details["state"] === "committed" ? "committed" : "aborted";
    }
  }

  /**
   * A deposed leader may never have heard of the transaction, and the home removes its decision after any answer. So "unknown"
   * needs a commit, as "aborted" does in `ask`.
   */
  async #commit(globalId: string, check: (coordinator: string) => void): Promise<AcrossOutcome> {
    const { prepared } = this.#rows.transactions;
    try {
      await prepared.commit(globalId, check);
      return "committed";
    } catch (error) {
      if (!isKvsError(error, "TXN_UNKNOWN_PREPARED")) throw error;
    }
    await this.#rows.write([], () => [{ type: "delete", key: UNUSED_KEY }], undefined, UNORDERED);
    return "unknown";
  }

  async forget(key: AcrossKey): Promise<undefined> {
    const row = decisionKey(key);
    this.#forgotten.set(key.id + key.secret, row);
    if (this.#forgotten.size >= FORGET_ROWS) await this.#removeForgotten();
    else this.#forgetting.wake(FORGET_MS);
  }

  async #removeForgotten(): Promise<undefined> {
    const keys = [...this.#forgotten.values()];
    this.#forgotten.clear();
    const removals = keys.map((key): Mutation => ({ type: "delete", key }));
    if (keys.length > 0) await this.#rows.write([], () => removals, undefined, UNORDERED);
  }

  async list(after: string | undefined): Promise<Answers["listDecisions"]> {
    const from = after === undefined ? undefined : encodeUtf8(`${after}~`);
    const decisions: AcrossDecision[] = [];
    for await (const rows of this.#rows.walk(rowRange(SPACE_DECISIONS, from, undefined))) {
      for (const { key, value } of rows) {
        const decision = decisionOfRow(key, value);
        if (this.#forgotten.has(decision.id + decision.secret)) continue;
        decisions.push(decision);
        if (decisions.length === LISTED_ROWS) return decisions;
      }
    }
    return decisions;
  }

  async #isOn(timeline: string): Promise<boolean> {
    return (await this.#deps.timeline?.isOn(timeline)) === true;
  }

  /** One round of a participant. */
  async #resolve(): Promise<number | undefined> {
    const [self, ...peers] = this.#parties();
    const parts = await preparedParts(self);
    const before = this.#waiting;
    const idOf = (part: (typeof parts)[number]): string =>
      acrossGlobalId(part.id, part.participant);
    this.#waiting = new Map(parts.map((part) => [idOf(part), before.get(idOf(part)) === true]));
    const due = parts.filter((part) => before.has(idOf(part)));
    const { committed, rolledBack, inDoubt } = await resolveParts(self, due, [self, ...peers]);
    for (const id of committed)
      this.#log("info", "was committed, as decided by its home store", { id });
    for (const id of rolledBack)
      this.#log("info", "was rolled back, as decided by its home store", { id });
    for (const { globalId: id, reason } of this.#isStopped ? [] : inDoubt) {
      if (this.#waiting.get(id) === false) this.#log("warn", "stays in doubt", { id, reason });
      this.#waiting.set(id, true);
    }
    // A transaction whose `prepare` is under way is not listed yet.
    const { open } = this.#rows.transactions.stats();
    return parts.length + open > 0 ? ROUND_MS : undefined;
  }

  /** One round of a home. An open transaction may still commit a decision. */
  async #deliver(): Promise<number | undefined> {
    const { open } = this.#rows.transactions.stats();
    const parties = this.#parties();
    return open + (await deliverDecisions(parties[0], parties)) > 0 ? DELIVERY_MS : undefined;
  }

  /** This store, which is the home if a transaction spans two of its databases, and then its peers. */
  #parties(): [AcrossParty, ...AcrossParty[]] {
    const self = { name: "this store", ask: async (request: DataRequest) => this.#answer(request) };
    const peers = this.#deps.peers.map((peer) => ({
      name: peer.name,
      ask: (request: DataRequest) => this.#askPeer(peer, request),
    }));
    return [self, ...peers] as [AcrossParty, ...AcrossParty[]];
  }

  #answer(request: DataRequest): unknown {
    if (this.#isStopped) throw stopped();
    if (request.type === "askDecision") return this.ask(request);
    if (request.type === "applyDecision") return this.apply(request);
    if (request.type === "forgetDecision") return this.forget(request);
    if (request.type === "listDecisions") return this.list(request.after);
    return this.#rows.transactions.prepared.inDoubt();
  }

  /** `stop` does not wait for a peer. */
  #askPeer(peer: AcrossParty, request: DataRequest): Promise<unknown> {
    if (this.#isStopped) return Promise.reject(stopped());
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    this.#questions.add(reject);
    peer.ask(request).then(resolve, reject);
    return promise.finally(() => this.#questions.delete(reject));
  }

  #log(level: "info" | "warn", what: string, fields: { id: string; reason?: string }): void {
    const named = { global_id: fields.id, reason: fields.reason };
    this.#rows.trace.event(level, "query.across", `a transaction across stores ${what}`, named);
  }
}

/** No decision has this key. */
const UNUSED_KEY = rowKey(SPACE_DECISIONS, Uint8Array.of(0));

export function decisionOfRow(key: Uint8Array, value: Uint8Array): AcrossDecision {
  const digits = decodeUtf8(keyOfRow(key));
  const participants = value.length === 0 ? [] : decodeUtf8(value).split(",");
  return { id: digits.slice(0, 32), secret: digits.slice(32), participants };
}

function decisionKey({ id, secret }: AcrossKey): Uint8Array {
  if (!DIGITS.test(id) || !DIGITS.test(secret)) throw malformed();
  return rowKey(SPACE_DECISIONS, encodeUtf8(id + secret));
}

function malformed(): Error {
  const message =
    "invalid transactionAcross request: ids, secrets and timelines must have 32 hexadecimal digits, and " +
    `there can be at most ${PARTICIPANTS_MAX} participants`;
  return protocolError("PROTOCOL_BAD_REQUEST", message);
}

function stopped(): Error {
  return protocolError("SHUTTING_DOWN", "the store is closing");
}
