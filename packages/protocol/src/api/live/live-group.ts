/**
 * Follows several queries by one poll (`liveAll`), so that their results are always those of one version.
 *
 * 1. Only the answer to the latest poll counts. Its results reach their listeners in one synchronous pass.
 * 2. A new member and a call of `caughtUp` abandon the poll that waits, and share one poll that does not wait.
 * 3. A server is not told of an abandoned poll. While it holds too many, the group waits here between short polls.
 * 4. A node fails the whole request for one query. The group then finds that query by halving, and goes on without it.
 *    If the queries fail only together, the new ones leave first.
 * 5. A query that joins a shared group gets its first result by a poll of its own, so that a slow first run holds up no other
 *    member. That result is shown at once if it has the version that the others show, and otherwise with the group's next answer.
 * 6. All members leave when the login of the handle ends. Their owners add them again for the next login.
 */
import type { DocumentObject } from "@kvs/codec";
import {
  type CancelSignal,
  CancelSource,
  eitherSignal,
  isKvsError,
  orCanceled,
  sleep,
} from "@kvs/env/internal";
import {
  LIVE_GROUP_MAX,
  LIVE_WAIT_MS,
  type LiveAnswer,
  type LiveDocument,
  type LivePosition,
} from "../../requests/live-requests.ts";
import type { LiveEntry } from "./live-changes.ts";
import { differenceOf } from "./live-difference.ts";
import { type LiveReaders, type LiveSource, decoded, merged } from "./live-query.ts";

/** Rule 3. */
const WAITING_POLLS_MAX = 4;
const PAUSE_MS = 200;

export class LiveGroup {
  readonly #readers: LiveReaders;
  readonly #isWanted: () => boolean;
  readonly #members = new Set<Member>();
  /** The calls of `caughtUp`, oldest first. */
  readonly #catching: (() => void)[] = [];
  #waiting: CancelSource | undefined;
  #waitingPolls = 0;
  #isRunning = false;
  /** True if the last poll has failed, although each of its queries works alone. */
  #hasFailedTogether = false;

  /** @param isWanted While it is false, the group asks only for `caughtUp` and new members. Call `resume` afterwards. */
  constructor(readers: LiveReaders, isWanted: () => boolean = () => true) {
    this.#readers = readers;
    this.#isWanted = isWanted;
  }

  get isEmpty(): boolean {
    return this.#members.size === 0;
  }

  /** Whether the group has room for the query, and reads with its consistency. */
  fits(source: LiveSource): boolean {
    const [first] = this.#members;
    return (
      this.#members.size < LIVE_GROUP_MAX && isSameConsistency(first?.source ?? source, source)
    );
  }

  /** Adds one of several queries that begin together. It is a member until it fails or the signal is aborted. */
  add(source: LiveSource, listener: LiveListener<DocumentObject>, signal: CancelSignal): void {
    this.#enter(source, listener, signal).state = "new";
    this.#hurry();
  }

  /** Rule 5. Resolves once the polls of the group include the query, or once the query has left. */
  join(
    source: LiveSource,
    listener: LiveListener<DocumentObject>,
    signal: CancelSignal,
  ): Promise<void> {
    const member = this.#enter(source, listener, signal);
    const { signal: left } = member.leaving;
    if (left.aborted) return Promise.resolve();
    return orCanceled(this.#ask([member], 0, left), left).then(([answer]) => {
      const isInStep = [...this.#members].every(
        ({ shown, since }) => shown === undefined || since!.version === answer!.version,
      );
      member.state = "new";
      advance(member, answer!, isInStep);
      return this.#hurry();
    }, member.leave);
  }

  #enter(source: LiveSource, listener: LiveListener<DocumentObject>, given: CancelSignal): Member {
    const signal = eitherSignal(given, this.#readers.loginEnd?.());
    const member: Member = {
      source,
      listener,
      leaving: new CancelSource(),
      state: "alone",
      since: undefined,
      stored: [],
      entries: [],
      shown: undefined,
      leave: (error) => {
        if (!this.#members.delete(member)) return;
        signal.removeEventListener("abort", abort);
        member.leaving.cancel();
        if (this.isEmpty) this.#waiting?.cancel();
        listener.end(error);
      },
    };
    const abort = (): void => member.leave();
    signal.addEventListener("abort", abort);
    this.#members.add(member);
    if (signal.aborted) abort();
    return member;
  }

  /** Resolves once the listeners have the answer to a poll that was sent after this call, or once no member is left. */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#catching.push(resolve);
      this.#hurry();
    });
  }

  /** Rule 2. */
  #hurry(): void {
    this.#waiting?.cancel();
    this.resume();
  }

  resume(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    // The queries that begin together are all added before the first poll.
    void Promise.resolve().then(() => this.#run());
  }

  async #run(): Promise<void> {
    for (;;) {
      const members = [...this.#members].filter(({ state }) => state !== "alone");
      const catchingCount = this.#catching.length;
      const isUrgent = catchingCount > 0 || members.some(isNew);
      if (members.length === 0 || (!isUrgent && !this.#isWanted())) break;
      const asking = isUrgent ? this.#ask(members, 0) : this.#wait(members);
      const answers = await asking.catch((error: unknown) => this.#dropFailing(members, error));
      this.#hasFailedTogether =
        answers === undefined && members.every((member) => this.#members.has(member));
      if (answers === undefined || !this.#show(members, answers)) continue;
      await Promise.resolve(); // a loop takes the results of all members together, before `caughtUp` resolves
      for (const resolve of this.#catching.splice(0, catchingCount)) resolve();
    }
    this.#isRunning = false;
    for (const resolve of this.#catching.splice(0)) resolve();
  }

  /** @returns False if there are no answers, or if they would leave behind a query that has joined and shown its result meanwhile. */
  #show(polled: readonly Member[], answers: readonly LiveAnswer[]): boolean {
    const isLeftBehind = (member: Member): boolean =>
      isNew(member) && member.shown !== undefined && !polled.includes(member);
    if (answers.length === 0 || [...this.#members].some(isLeftBehind)) return false;
    for (const [at, member] of polled.entries()) {
      member.state = "settled";
      advance(member, answers[at]!, true);
    }
    return true;
  }

  /** @returns No answers if the poll was abandoned. */
  #wait(members: readonly Member[]): Promise<readonly LiveAnswer[]> {
    const { signal } = (this.#waiting = new CancelSource());
    return new Promise((resolve, reject) => {
      signal.addEventListener("abort", () => resolve([]));
      const asking =
        this.#waitingPolls++ < WAITING_POLLS_MAX
          ? this.#ask(members, LIVE_WAIT_MS, signal)
          : sleep(this.#readers.clock, PAUSE_MS, signal).then(() => this.#ask(members, 0));
      asking.finally(() => this.#waitingPolls--).then(resolve, reject);
    });
  }

  async #ask(
    members: readonly Member[],
    waitMs: number,
    signal?: CancelSignal,
  ): Promise<readonly LiveAnswer[]> {
    const queries = members.map(({ source, since }) => ({ ...source.fields, since }));
    return this.#readers.executor.execute(
      { type: "liveAll", queries, waitMs },
      { ...members[0]!.source.context, signal },
    );
  }

  /** Rule 4. Queries that begin together also fail together, for any error of their first poll. */
  async #dropFailing(members: readonly Member[], error: unknown): Promise<undefined> {
    if (isKvsError(error, "LOGIN_CHANGED")) return;
    const isClosed = isKvsError(error, "TXN_CLOSED", "CLIENT_CLOSED");
    const isOfAll =
      members.length === 1 || this.#hasFailedTogether || isKvsError(error, "PROTOCOL_UNKNOWN_CODE");
    const isFirst = members.some(({ since }) => since === undefined);
    if (isFirst || (this.#hasFailedTogether && members.some(isNew))) {
      for (const member of members.filter(isNew)) member.leave(error);
    } else if (isClosed || isOfAll) {
      for (const member of members) member.leave(isClosed ? undefined : error);
    } else await this.#tryHalves(members);
  }

  async #tryHalves(members: readonly Member[]): Promise<void> {
    const middle = members.length >> 1;
    for (const half of [members.slice(0, middle), members.slice(middle)])
      await this.#ask(half, 0).catch((error: unknown) => this.#dropFailing(half, error));
  }
}

export interface LiveListener<T> {
  /** Takes the first result, and each later one that differs. If it throws, the query ends with that error. */
  show(entries: readonly LiveEntry<T>[], version: number): void;
  /** It has no error if the signal was aborted, the login ended, or the database closed. */
  end(error?: unknown): void;
}

/** What `kvsdb/react` and `kvsdb/tanstack` call on a cursor. They import no code, so it has a name in place of a symbol. */
export interface JoiningCursor<T> {
  /**
   * Adds the query to the group that all such callers of its handle share. The cursor can still be used, should that fail.
   *
   * @param isAlone Gives the query a group of its own.
   */
  "~join"(
    listener: LiveListener<T>,
    signal: CancelSignal,
    isAlone?: boolean,
  ): Promise<{ caughtUp(): Promise<void> }>;
  /** Fires when the present login of the handle ends. The caller must drop its result then, and join again. */
  "~loginEnd"?(): CancelSignal | undefined;
}

/** Implements `JoiningCursor`. A handle has further groups for other consistencies, and beyond `LIVE_GROUP_MAX` queries. */
export async function joinGroup(
  source: GroupedSource,
  listener: LiveListener<DocumentObject>,
  signal: CancelSignal,
  isAlone: boolean,
): Promise<LiveGroup> {
  const groups = isAlone ? new Set<LiveGroup>() : source.readers.groups;
  await source.readers.setUp?.();
  const fitting = [...groups].filter((each) => each.fits(source));
  // An empty group is used again, since it counts the polls that it has abandoned.
  const group =
    fitting.find(({ isEmpty }) => !isEmpty) ?? fitting[0] ?? new LiveGroup(source.readers);
  groups.add(group);
  await group.join(source, listener, signal);
  return group;
}

/** A query outside of a transaction, which is encoded already. */
export type GroupedSource = LiveSource & { readonly readers: LiveReaders };

export function isSameConsistency(left: LiveSource, right: LiveSource): boolean {
  return JSON.stringify(left.context.consistency) === JSON.stringify(right.context.consistency);
}

interface Member {
  readonly source: LiveSource;
  readonly listener: LiveListener<DocumentObject>;
  readonly leave: (error?: unknown) => void;
  /** Canceled when the member leaves. */
  readonly leaving: CancelSource;
  /** A member is `alone` during its own first poll, and then `new` until a poll of the group has answered for it. */
  state: "alone" | "new" | "settled";
  since: LivePosition | undefined;
  stored: readonly LiveDocument[];
  entries: readonly LiveEntry<DocumentObject>[];
  /** What the listener has been given last. */
  shown: Member["entries"] | undefined;
}

function isNew({ state }: Member): boolean {
  return state === "new";
}

/** The steps count as one, because the other members have no result at the versions between them. */
function advance(
  member: Member,
  { token, version, steps, isWhole }: LiveAnswer,
  mayShow: boolean,
): void {
  if (member.leaving.signal.aborted) return; // a listener may end other members
  member.since = { token, version };
  try {
    if (steps.length > 0) {
      const { stored, added, after, changes } = differenceOf(member.stored, merged(steps), isWhole);
      const all = [
        ...member.entries.map(({ document }) => document),
        ...decoded(added, member.source),
      ];
      member.stored = stored;
      if (changes.length > 0)
        member.entries = after.map(({ key, document }) => ({ key, document: all[document]! }));
    }
    if (!mayShow || member.shown === member.entries) return;
    member.shown = member.entries;
    member.listener.show(member.entries, version);
  } catch (error) {
    member.leave(error);
  }
}
