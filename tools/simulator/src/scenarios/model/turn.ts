/** What a client does with a subject while it holds it: writes and reads, each compared with the model. */
import { type Random, isKvsError, pick, shuffle } from "@kvs/env/internal";
import {
  type Database,
  type DatabaseExecutor,
  type HostedDatabase,
  type ReadOptions,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { type ClusterClient, hadNoEffect } from "../cluster/cluster-client.ts";
import { collectionOf } from "../documents/workloads/collections.ts";
import { drawWeighted } from "./draws.ts";
import type { Draw, Place, ReadKind, Setup, View, Write } from "./feature.ts";
import { nudged } from "./filters.ts";
import { judgeValue } from "./judges.ts";
import { Draft, type State, documentsOf } from "./state.ts";
import type { Subject } from "./subject.ts";
import type { Moment } from "./timeline.ts";
import { type Fields, exactTextOf, show } from "./values.ts";

/** What the turns of one run share. */
export interface Shared {
  /** The states that the run has reached. */
  readonly reached: Set<string>;
  /** The latest reads. They are asked again of later states, and of other collections. */
  readonly recent: Read[];
  /** Whether the faults have ended, so that whatever is owed must come. */
  isCalm: boolean;
  /** The reasons for which the change log may give up commits. */
  readonly hasBeenFull: () => boolean;
  /** Whether a version may have another date than the time in it. */
  readonly mayHaveLead: () => boolean;
  readonly keepsFewChanges: boolean;
}

export interface Read {
  readonly kind: ReadKind;
  readonly request: Fields;
}

/** Where reads go, with the states that they may see. */
export interface Source {
  /** For reports, and for the states that were reached: `in a transaction`. */
  readonly where: string;
  readonly within: Pick<Database, "collection" | "kv">;
  readonly states: readonly State[];
  readonly options?: ReadOptions;
}

/** The errors by which the database refuses a write for what it is. The model predicts each. */
const REFUSALS = [
  "DUPLICATE_ID",
  "DUPLICATE_KEY",
  "SCHEMA_VIOLATION",
  "VERSION_MISMATCH",
  "INDEX_BAD_DOCUMENT",
  "UPDATE_WRONG_TYPE",
  "BAD_OPTION",
];
/** `$text` and `$near` name a missing index only in the message of `QUERY_BAD_OPERAND`. */
const NO_INDEX = ["INDEX_NOT_FOUND", "INDEX_NOT_READY", "QUERY_BAD_HINT", "QUERY_BAD_OPERAND"];
const RECENT_MAX = 12;
/** What a run has not reached yet is drawn so many times as often. */
const NOVELTY_FACTOR = 4;

export class Turn {
  readonly client: ClusterClient;
  readonly subject: Subject;
  readonly shared: Shared;
  readonly random: Random;
  readonly setup: Setup;

  constructor(client: ClusterClient, subject: Subject, shared: Shared) {
    this.client = client;
    this.subject = subject;
    this.shared = shared;
    this.random = client.random;
    this.setup = subject.setup;
  }

  /** @param client In the first database. */
  static async of(client: ClusterClient, subject: Subject, shared: Shared): Promise<Turn> {
    return new Turn(
      subject.setup.isElsewhere ? await client.inOtherDatabase() : client,
      subject,
      shared,
    );
  }

  /** The same client with the twin of its subject, which it does not hold. */
  async withTwin(): Promise<Turn | undefined> {
    const { twin } = this.subject;
    return twin && new Turn(await this.client.inOtherDatabase(), twin, this.shared);
  }

  /** The committed state, through the database itself. */
  get present(): Source {
    return {
      where: "outside transactions",
      within: this.client.database,
      states: [this.subject.timeline.state],
    };
  }

  reach(state: string): void {
    this.shared.reached.add(state);
    this.client.notes.probe(`model.${state}`);
  }

  broke(promise: string, problem: string | undefined): void {
    if (problem !== undefined)
      this.client.notes.broke(promise, `${problem}\n${this.subject.describe()}`);
  }

  drawFrom(state: State = this.subject.timeline.state): Draw {
    return { random: this.random, setup: this.setup, state, documents: documentsOf(state) };
  }

  /** One of some kinds by its weight, with a leaning to those that the run has not reached. */
  choose<T extends { name: string; weight: number }>(
    kinds: readonly T[],
    stateOf: (name: string) => string,
  ): T {
    const { reached } = this.shared;
    return drawWeighted(
      this.random,
      kinds,
      ({ name, weight }) => weight * (reached.has(stateOf(name)) ? 1 : NOVELTY_FACTOR),
    );
  }

  /** A write outside a transaction. Default: a drawn one. */
  async write(
    named: NamedWrite = this.#drawWrite(this.subject.timeline.state, "outside transactions"),
  ): Promise<void> {
    const { timeline } = this.subject;
    const { write } = named;
    const draft = new Draft(this.setup, timeline.state);
    const wanted = write.apply(draft);
    const source = this.present;
    const call = (): Promise<boolean> => this.#call(named, source, { draft, wanted });
    if (draft.refusals.size > 0 && write.isPartial !== true)
      await this.commit([timeline.state], call);
    else await this.commit([draft.state], call, { isPartial: write.isPartial === true });
    if (this.random.chance(0.6)) await this.stamp();
  }

  /** A write within a transaction. Default: a drawn one. @returns The transaction's state after it. */
  async writeWithin(within: Source["within"], state: State, given?: NamedWrite): Promise<State> {
    const where = "in a transaction";
    const named = given ?? this.#drawWrite(state, where);
    const draft = new Draft(this.setup, state);
    const wanted = named.write.apply(draft);
    return (await this.#call(named, { where, within, states: [state] }, { draft, wanted }))
      ? draft.state
      : state;
  }

  /**
   * Sends what leads the subject through some states. If its outcome stays unknown, the subject is left pending.
   *
   * @param send Returns false if it was refused.
   * @returns The last moment, unless it was refused.
   */
  async commit(
    states: readonly State[],
    send: () => Promise<boolean>,
    { isPartial = false, goesOn = false }: { isPartial?: boolean; goesOn?: boolean } = {},
  ): Promise<Moment | undefined> {
    const { subject } = this;
    const { timeline } = subject;
    const from = timeline.moments.length - 1;
    const moments = states.map((state) => timeline.add(state, isPartial));
    subject.pending = { from, environment: this.client.environment, goesOn };
    const end = (isDone: boolean): void => {
      if (!isDone) timeline.moments.length = from + 1;
      subject.pending = undefined;
    };
    try {
      const isDone = await send();
      end(isDone);
      return isDone ? moments.at(-1) : undefined;
    } catch (error) {
      subject.note(
        () =>
          `… failed with ${isKvsError(error) ? `${error.code}, outcome ${error.outcome}` : String(error)}`,
      );
      if (hadNoEffect(error) && !isPartial && states.length === 1) end(false);
      throw error;
    }
  }

  /** Learns a version that lies behind all writes of the subject. */
  async stamp(): Promise<void> {
    const { version } = await this.client.database.kv.put(`model-mark-${this.setup.number}`, 0);
    this.subject.timeline.stamp(version);
  }

  /** Asks a drawn or a recent request in turn with some that differ from it in one respect. */
  async readFamily(source: Source = this.present, kind?: ReadKind): Promise<void> {
    const { random } = this;
    const draw = this.drawFrom(source.states[0]);
    const first = this.drawRead(draw, source.where, kind);
    const siblings = Array.from({ length: random.below(3) }, () => ({
      ...first,
      request: siblingOf(first, draw),
    }));
    const again = siblings.length > 0 && random.chance(0.4) ? [first] : [];
    for (const read of shuffle(random, [first, ...siblings, ...again]))
      await this.read(source, read);
    await this.readUnreached(source);
  }

  /** Asks one kind of read that the run has not seen in this place. Chance alone would take several runs for the rare places. */
  async readUnreached(source: Source): Promise<void> {
    const kinds = this.setup.features
      .flatMap(({ reads = [] }) => reads)
      .filter(({ name }) => !this.shared.reached.has(`${name} ${source.where}`));
    if (kinds.length === 0) return;
    const kind = drawWeighted(this.random, kinds, ({ weight }) => weight ** 2);
    await this.read(source, this.drawRead(this.drawFrom(source.states[0]), source.where, kind));
  }

  drawRead(draw: Draw, where: string, given?: ReadKind): Read {
    const { recent } = this.shared;
    const kinds = this.setup.features.flatMap(({ reads = [] }) => reads);
    const known = recent.filter(({ kind }) => kinds.includes(kind));
    if (given === undefined && known.length > 0 && this.random.chance(0.25))
      return pick(this.random, known);
    const kind = given ?? this.choose(kinds, (name) => `${name} ${where}`);
    const read = { kind, request: drawRequest(kind.respects, draw) };
    if (recent.push(read) > RECENT_MAX) recent.shift();
    return read;
  }

  /** @returns The answer, unless an index that it needs is missing, as it may be. */
  async read(
    source: Source,
    { kind, request }: Read,
  ): Promise<{ readonly answer: unknown } | undefined> {
    const { where, states } = source;
    this.subject.note(() => `${kind.name} ${where}: ${exactTextOf(request)}`);
    let answer: unknown;
    try {
      answer = await kind.ask(this.placeOf(source), request);
    } catch (error) {
      if (this.#mayLackIndex(error, source, kind.needs?.(request, this.setup))) return undefined;
      throw error;
    }
    const problems = states.map((state) => kind.judge(answer, request, this.viewOf(state)));
    if (!problems.includes(undefined))
      this.broke("a read gives what the model has", `${kind.name} ${where} ${problems.at(-1)}`);
    if (!isEmpty(answer)) this.reach(`${kind.name} ${where}`);
    return { answer };
  }

  viewOf(state: State): View {
    return {
      setup: this.setup,
      state,
      documents: documentsOf(state),
      hasStatistics: this.setup.kind.isCrowded !== true,
    };
  }

  placeOf({ within, options = {} }: Pick<Source, "within" | "options">): Place {
    return {
      setup: this.setup,
      collection: collectionOf(within, this.setup.name),
      kv: within.kv,
      options,
    };
  }

  /** The past may lie before the making of a fixed index. */
  #mayLackIndex(
    error: unknown,
    { where, states }: Source,
    needed: readonly (string | undefined)[] = [],
  ): boolean {
    const isEarly = where === "in the past" && states.some(({ rows }) => rows.size === 0);
    const mayLack = this.setup.indexes.some(
      ({ name, isFixed }) => needed.includes(name) && (!isFixed || isEarly),
    );
    return mayLack && isKvsError(error, ...NO_INDEX) && error.message.includes("index");
  }

  #drawWrite(state: State, where: string): NamedWrite {
    const kinds = this.setup.features.flatMap(({ writes = [] }) => writes);
    for (const draw = this.drawFrom(state); ;) {
      const kind = this.choose(kinds, (name) => `${name} ${where}`);
      const write = kind.draw(draw, where === "in a transaction");
      if (write !== undefined) return { name: kind.name, write };
    }
  }

  /** @returns False if the write was refused. */
  async #call(
    { name, write }: NamedWrite,
    source: Source,
    { draft, wanted }: { draft: Draft; wanted: unknown },
  ): Promise<boolean> {
    const promise = "a write answers as the model does";
    const { refusals, doubts } = draft;
    this.subject.note(() => `${name} ${source.where}: ${exactTextOf(write.request)}`);
    try {
      const answer = await write.call(this.placeOf(source));
      this.broke(
        promise,
        refusals.size > 0
          ? `${name} is not refused with ${[...refusals].join()}`
          : judgeValue(answer, wanted),
      );
      if (draft.state !== source.states[0]) this.reach(`${name} ${source.where}`);
      return true;
    } catch (error) {
      if (!isKvsError(error, ...REFUSALS)) throw error;
      this.subject.note(() => `… refused with ${error.code}`);
      if (!refusals.has(error.code) && !doubts.has(error.code))
        this.broke(promise, `${name} is refused: ${error.message}`);
      this.reach(`refusal with ${error.code}`);
      return false;
    }
  }
}

interface NamedWrite {
  readonly name: string;
  readonly write: Write;
}

export function drawRequest<Request>(respects: ReadKind<Request>["respects"], draw: Draw): Request {
  const entries = Object.entries(respects as Record<string, (draw: Draw) => unknown>);
  return Object.fromEntries(entries.map(([name, value]) => [name, value(draw)])) as Request;
}

/** The same request, but for one respect. That is drawn again, or is a filter with one operand moved to its neighbour. */
export function siblingOf<Request extends object>(
  {
    kind: { respects },
    request,
  }: { readonly kind: Pick<ReadKind<Request>, "respects">; readonly request: Request },
  draw: Draw,
): Request {
  const { random } = draw;
  const { filter } = request as { readonly filter?: Fields };
  const moved = filter !== undefined && random.chance(0.3) ? nudged(filter, random) : undefined;
  if (moved !== undefined) return { ...request, filter: moved };
  for (let left = 4; ; left--) {
    const name = pick(random, Object.keys(respects)) as keyof Request;
    const value = respects[name](draw);
    if (left === 0 || show(value) !== show(request[name])) return { ...request, [name]: value };
  }
}

/** Waits for all, so that none goes on behind its turn, and then throws the first failure. */
export async function allSettled(promises: readonly Promise<unknown>[]): Promise<void> {
  for (const ended of await Promise.allSettled(promises))
    if (ended.status === "rejected") throw ended.reason;
}

function isEmpty(answer: unknown): boolean {
  const { hits = answer } = (answer ?? {}) as { readonly hits?: unknown };
  return hits === undefined || hits === 0 || (Array.isArray(hits) && hits.length === 0);
}

/** For requests that have no method of their own. */
export function executorOf({ client }: Turn): DatabaseExecutor {
  return hostedExecutor(client.database as HostedDatabase);
}
