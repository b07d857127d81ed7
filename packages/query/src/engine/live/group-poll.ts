/**
 * One poll of a group of queries, or of a ruled caller. It works in rounds, and each round has one snapshot.
 *
 *   snapshot ─▶ resolve the rules there ─▶ wait for its commits to be delivered ─▶ answer for each query
 *      ▲                                                                              │
 *      └──────────── a query lags: wait shortly;  no difference: wait for news ◀──────┘
 *
 * 1. All answers have one version, which is not older than the request. It is that of the snapshot, or an earlier one that all
 *    queries have reached, if neither rules nor lookups have changed in between. Later steps of a history are left out.
 * 2. A query lags if it runs again, or has run past the snapshot. The poll waits for the run that all readers share. The last round
 *    reads the query at the snapshot, and answers it whole. Otherwise two queries that run for each commit might never meet.
 * 3. A ruled caller is answered from the query that has its rule as of the snapshot. So the commit that ends a membership is
 *    never seen through the former rule.
 * 4. Callers with equal rules share a history, which may reach back before the admission of one of them. A caller gets steps
 *    only behind a position that was sealed for that caller, and only if neither rules nor lookups have changed since.
 * 5. A shared query outlives a membership, and its error may quote a document. A ruled caller gets that of its own read.
 * 6. A rule with `$$NOW` is another rule in each step of time, so the caller moves to another query and gets a whole answer.
 */
import {
  type CancelSignal,
  type KvsError,
  assert,
  eitherSignal,
  isKvsError,
  randomId,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  LIVE_WAIT_MS,
  type LiveAnswer,
  type LiveDocument,
  type PolledQuery,
  type QueryFields,
  type RequestContext,
} from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { type CollectionResolver } from "../../execution/collection-resolver.ts";
import { queryError } from "../../language/query-error.ts";
import { pollEndMs } from "../../rows/long-poll.ts";
import { type RowView } from "../../rows/row-access.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { type CommitFeed } from "./commit-feed.ts";
import { type LiveQuery } from "./live-query.ts";
import {
  type Admission,
  Admissions,
  type LiveRule,
  TIME_STEP_MS,
  liveTimeMs,
  sealedToken,
} from "./live-rules.ts";
import { bytesOf, wholeOf } from "./result-history.ts";

/** Rule 2: the rounds before the last one, and the longest wait after each. A first run is awaited however long it takes. */
const PATIENT_ROUNDS = 2;
const LAG_WAIT_MS = 60;
/** A sole query holds up no other. The bound keeps its poll within the time that a request may take. */
const SOLE_LAG_WAIT_MS = 1000;
/** All answers travel in one frame. The steps of one query always fit. */
const ANSWER_BYTES_MAX: number = 32 << 20;

export interface GroupPollDependencies {
  readonly rows: RowStore;
  readonly feed: CommitFeed;
  readonly resolver: CollectionResolver;
  /** Finds or starts the shared query. */
  readonly queryOf: (fields: QueryFields, rule: LiveRule | undefined) => LiveQuery;
  readonly closedFor: () => KvsError | undefined;
}

/** One query of the request, with what answers it in this round. */
interface Member {
  readonly polled: PolledQuery;
  readonly query: LiveQuery;
  readonly admission: Admission | undefined;
  /** They follow the documents of the rule's lookups. */
  readonly lookups: readonly LiveQuery[];
}

export class GroupPoll {
  readonly #deps: GroupPollDependencies;
  readonly #polled: readonly PolledQuery[];
  readonly #context: RequestContext;
  readonly #ended: CancelSignal | undefined;
  readonly #members: Member[] = [];
  /** The queries that wake this poll. None of them is closed as idle meanwhile. */
  readonly #held = new Set<LiveQuery>();
  #onWake: (() => void) | undefined;
  /** The oldest version that the next round may answer with. The first round has only that of its snapshot. */
  #leastTs: Timestamp = Infinity;
  /** Rule 6. All rounds of one answer have the same time, or a slow query might never be ready. */
  #nowMs = 0;

  constructor(
    deps: GroupPollDependencies,
    polled: readonly PolledQuery[],
    context: RequestContext,
  ) {
    const { signal, kill } = context;
    this.#deps = deps;
    this.#polled = polled;
    this.#context = context;
    this.#ended = signal === undefined ? kill : eitherSignal(signal, kill);
  }

  /** @throws {KvsError} as any of its queries. */
  async answer(waitMs: number): Promise<readonly LiveAnswer[]> {
    const { clock } = this.#deps.rows;
    const endMs = pollEndMs(clock.monotonicMs(), Math.min(waitMs, LIVE_WAIT_MS), this.#context);
    this.#ended?.addEventListener("abort", this.#wake);
    try {
      for (;;) {
        this.#nowMs = liveTimeMs(clock);
        const answers = await this.#meet(endMs);
        const leftMs = endMs - clock.monotonicMs();
        if (leftMs <= 0 || answers.some(({ steps }) => steps.length > 0)) return answers;
        const { version } = answers[0]!;
        const stepLeftMs = this.#timeStepLeftMs();
        await this.#until(() => this.#hasNews(version), Math.min(leftMs, stepLeftMs));
        const isDue = this.#hasNews(version) || stepLeftMs <= leftMs;
        // After a close, the next request goes to the engine that follows this one, or fails.
        if (!isDue || this.#deps.closedFor() !== undefined) return answers;
        this.#leastTs = Math.max(version + 1, ...[...this.#held].map(({ changedTs }) => changedTs));
      }
    } finally {
      this.#ended?.removeEventListener("abort", this.#wake);
      this.#releaseAllBut(new Set());
    }
  }

  /** Rule 6. The time until `$$NOW` advances, which is infinite if no rule reads it. */
  #timeStepLeftMs(): number {
    if (this.#members.every(({ admission }) => admission?.nowMs === undefined)) return Infinity;
    return Math.max(0, this.#nowMs + TIME_STEP_MS - this.#deps.rows.clock.wallMs());
  }

  /** Runs rounds until one has an answer for each query. */
  async #meet(endMs: number): Promise<LiveAnswer[]> {
    for (let round = 0; ; round++) {
      throwIfCanceled(this.#ended);
      const closedFor = this.#deps.closedFor();
      if (closedFor !== undefined) throw closedFor;
      const view = this.#deps.rows.view();
      const version = view.timestamp!;
      const answers = await this.#round(view, round === PATIENT_ROUNDS).finally(() => view.close());
      if (answers !== undefined) return answers;
      assert(round < PATIENT_ROUNDS, "the last round answers");
      this.#leastTs = version;
      await this.#untilReached(version, endMs);
    }
  }

  /** Rule 2. The wait takes all of the poll's time, as long as it keeps no news of another query from the reader. */
  async #untilReached(version: Timestamp, endMs: number): Promise<void> {
    const isSole = this.#polled.length === 1;
    const seenTs = Math.min(...this.#polled.map(({ since }) => since?.version ?? -1));
    const isReached = (): boolean =>
      !this.#some(({ isRunning, currentTs }) => isRunning && currentTs < version);
    await this.#until(() => !this.#some(({ isStarting }) => isStarting));
    const leftMs = endMs - this.#deps.rows.clock.monotonicMs();
    if (leftMs > 0)
      await this.#until(() => isReached() || (!isSole && this.#hasNews(seenTs)), leftMs);
    await this.#until(isReached, isSole ? SOLE_LAG_WAIT_MS : LAG_WAIT_MS);
  }

  async #round(view: RowView, isLast: boolean): Promise<LiveAnswer[] | undefined> {
    const version = view.timestamp!;
    await this.#findQueries(view);
    const results = new Map(
      await Promise.all([...this.#held].map((query) => this.#delivered(query, version))),
    );
    for (const member of this.#members) requireOpen(member);
    const earlier = this.#answersBefore(version);
    if (!isLast && earlier === undefined && this.#some((query) => !query.covers(version)))
      return undefined;
    const known =
      earlier ??
      this.#members.map((member) => this.#answerOf(member, version, results.get(member.query)));
    if (!isLast && known.includes(undefined)) return undefined;
    const answers: LiveAnswer[] = [];
    let bytes = 0;
    for (const [at, { query }] of this.#members.entries()) {
      // No history has a result that was read apart, so it gets a token that nothing else has.
      const answer =
        known[at] ??
        wholeAnswer(
          String(randomId(this.#deps.rows.random)),
          version,
          await query.readOnce(view, this.#ended),
        );
      for (const step of answer.steps) bytes += bytesOf(step);
      if (bytes > ANSWER_BYTES_MAX) throw groupTooLarge();
      answers.push(answer);
    }
    return answers;
  }

  /** Rule 1. Under steady writes, a query that runs again is behind every new snapshot. */
  #answersBefore(snapshotTs: Timestamp): LiveAnswer[] | undefined {
    const version = Math.min(...this.#members.map(({ query }) => query.currentTs));
    if (version < this.#leastTs || version >= snapshotTs) return undefined;
    if (!this.#members.every((member) => hasSameRule(member, version, snapshotTs)))
      return undefined;
    const answers = this.#members.map((member) =>
      this.#answerOf(member, version, member.query.documentsAt(version)),
    );
    return answers.every((answer) => answer !== undefined) ? answers : undefined;
  }

  /** Rule 3. */
  async #findQueries(view: RowView): Promise<void> {
    const { resolver, rows } = this.#deps;
    const admissions =
      this.#context.claims && new Admissions(resolver, view, this.#context, this.#nowMs);
    const formers = [...this.#members];
    for (const [at, polled] of this.#polled.entries()) {
      const admission = admissions && (await admissions.of(polled));
      const former = this.#members[at];
      const isSame = former !== undefined && former.admission?.key === admission?.key;
      if (isSame) continue;
      const query = this.#hold(polled, admission?.rule);
      const lookups = admission?.lookups.map((lookup) => this.#hold(lookup, lookup.rule)) ?? [];
      this.#members[at] = { polled, query, admission, lookups };
      await rows.budget.wait();
    }
    this.#releaseAllBut(
      new Set(this.#members.flatMap(({ query, lookups }) => lookups.concat(query))),
    );
    this.#closeOutdated(formers);
  }

  /** Rule 6. Nobody asks for an earlier time again, so its query need not use memory until it is idle. */
  #closeOutdated(formers: readonly Member[]): void {
    for (const { query, admission } of formers) {
      const isOutdated = admission?.nowMs !== undefined && admission.nowMs !== this.#nowMs;
      if (isOutdated && query.waiting.size === 0) query.close();
    }
  }

  /** The result is taken within the feed's callback, before the next commit can replace it. */
  #delivered(
    query: LiveQuery,
    version: Timestamp,
  ): Promise<[LiveQuery, readonly LiveDocument[] | undefined]> {
    const { feed } = this.#deps;
    return new Promise((resolve) => {
      const take = (): void => resolve([query, query.documentsAt(version)]);
      if (feed.deliveredTs(query.collection) >= version) take();
      else feed.whenDelivered(query.collection, version, take);
    });
  }

  /** Rules 1 and 4. @returns `undefined` if the query lags. */
  #answerOf(
    member: Member,
    version: Timestamp,
    documents: readonly LiveDocument[] | undefined,
  ): LiveAnswer | undefined {
    const { claims } = this.#context;
    const { polled, query, lookups } = member;
    const { since } = polled;
    const secrets = [query, ...lookups].map(({ token }) => token);
    const tokenAt = (at: Timestamp): string =>
      claims === undefined ? query.token : sealedToken(secrets, at, claims);
    const mayContinue =
      since !== undefined &&
      since.token === tokenAt(since.version) &&
      hasSameRule(member, since.version, version);
    const steps = mayContinue ? query.stepsBetween(since.version, version) : undefined;
    const token = tokenAt(version);
    if (steps !== undefined) return { token, version, isWhole: false, steps };
    return documents && wholeAnswer(token, version, documents);
  }

  #hold(fields: QueryFields, rule: LiveRule | undefined): LiveQuery {
    const query = this.#deps.queryOf(fields, rule);
    query.waiting.add(this.#wake);
    this.#held.add(query);
    return query;
  }

  #releaseAllBut(kept: ReadonlySet<LiveQuery>): void {
    for (const query of this.#held) {
      if (kept.has(query)) continue;
      query.waiting.delete(this.#wake);
      query.polledAtMs = this.#deps.rows.clock.monotonicMs();
      this.#held.delete(query);
    }
  }

  #hasNews(seenTs: Timestamp): boolean {
    return this.#some((query) => query.closed.aborted || query.changedTs > seenTs);
  }

  #some(test: (query: LiveQuery) => boolean): boolean {
    return [...this.#held].some(test);
  }

  /** Waits until a condition on the queries holds, or until the time is over. */
  async #until(isMet: () => boolean, waitMs?: number): Promise<void> {
    const isOver = (): boolean => this.#ended?.aborted === true || isMet();
    if (!isOver()) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const timer =
        waitMs === undefined
          ? undefined
          : this.#deps.rows.clock.schedule(Math.ceil(waitMs), resolve);
      this.#onWake = () => (isOver() ? resolve() : undefined);
      await promise;
      this.#onWake = undefined;
      timer?.cancel();
      // One commit may wake thousands of polls.
      await this.#deps.rows.budget.wait();
    }
    throwIfCanceled(this.#ended);
  }

  readonly #wake = (): void => this.#onWake?.();
}

/** Whether the member's rule is known to be the same at all versions between these two. */
function hasSameRule({ admission, lookups }: Member, fromTs: Timestamp, toTs: Timestamp): boolean {
  return (
    (admission?.rulesTs ?? 0) <= fromTs &&
    lookups.every((lookup) => lookup.covers(toTs) && lookup.changedTs <= fromTs)
  );
}

/** Rule 5. Errors of memory, of the time limit and of lookups quote no document. */
function requireOpen({ query, admission, lookups }: Member): void {
  for (const { closed } of lookups) throwIfCanceled(closed);
  if (
    admission === undefined ||
    isKvsError(query.closed.reason, "MEMORY_LIMIT", "OPERATION_KILLED")
  )
    throwIfCanceled(query.closed);
}

function wholeAnswer(
  token: string,
  version: Timestamp,
  documents: readonly LiveDocument[],
): LiveAnswer {
  return { token, version, isWhole: true, steps: [{ version, edits: wholeOf(documents) }] };
}

function groupTooLarge(): KvsError {
  const message =
    `the combined results of a group of live queries exceed ${ANSWER_BYTES_MAX} bytes; ` +
    "set limits, or project fewer fields";
  return queryError("QUERY_TOO_LARGE", message, { limitBytes: ANSWER_BYTES_MAX });
}
