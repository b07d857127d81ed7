/**
 * Follows several queries by one poll (`liveAll`), so that their results are always those of one version.
 *
 * 1. Only the answer to the latest poll counts. Its results reach their listeners in one synchronous pass.
 * 2. A new member and a call of `caughtUp` abandon the poll that waits, and share one poll that does not wait.
 * 3. A server is not told of an abandoned poll. While it holds too many, the group waits here between short polls.
 * 4. A node fails the whole request for one query. The group then finds that query by halving, and goes on without it.
 *    If the queries fail only together, the new ones leave first.
 */
import type { DocumentObject } from "@kvs/codec";
import { type CancelSignal, CancelSource, isKvsError, sleep } from "@kvs/env";
import {
  LIVE_GROUP_MAX,
  LIVE_WAIT_MS,
  type LiveAnswer,
  type LiveDocument,
  type LivePosition,
} from "../requests/live-requests.ts";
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

  /** The query is a member until it fails or the signal is aborted. */
  add(source: LiveSource, listener: LiveListener<DocumentObject>, signal: CancelSignal): void {
    if (signal.aborted) return listener.end();
    const member: Member = {
      source,
      listener,
      since: undefined,
      stored: [],
      entries: [],
      leave: (error) => {
        if (!this.#members.delete(member)) return;
        signal.removeEventListener("abort", abort);
        if (this.isEmpty) this.#waiting?.cancel();
        listener.end(error);
      },
    };
    const abort = (): void => member.leave();
    signal.addEventListener("abort", abort);
    this.#members.add(member);
    this.#waiting?.cancel();
    this.resume();
  }

  /** Resolves once the listeners have the answer to a poll that was sent after this call, or once no member is left. */
  caughtUp(): Promise<void> {
    return new Promise((resolve) => {
      this.#catching.push(resolve);
      this.#waiting?.cancel();
      this.resume();
    });
  }

  resume(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    // The components of one render join before the first poll.
    void Promise.resolve().then(() => this.#run());
  }

  async #run(): Promise<void> {
    while (!this.isEmpty) {
      const [members, catchingCount] = [[...this.#members], this.#catching.length];
      const isUrgent = catchingCount > 0 || members.some(isNew);
      if (!isUrgent && !this.#isWanted()) break;
      const asking = isUrgent ? this.#ask(members, 0) : this.#wait(members);
      const answers = await asking.catch((error: unknown) => this.#dropFailing(members, error));
      this.#hasFailedTogether =
        answers === undefined && members.every((member) => this.#members.has(member));
      if (answers === undefined || answers.length === 0) continue;
      this.#show(members, answers);
      await Promise.resolve(); // a loop takes the results of all members together, before `caughtUp` resolves
      for (const resolve of this.#catching.splice(0, catchingCount)) resolve();
    }
    this.#isRunning = false;
    for (const resolve of this.#catching.splice(0)) resolve();
  }

  /** A listener may end other members. */
  #show(members: readonly Member[], answers: readonly LiveAnswer[]): void {
    for (const [at, member] of members.entries())
      if (this.#members.has(member)) advance(member, answers[at]!);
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

  /** Rule 4. As with a single live query, only a member without a result fails because no node answers. */
  async #dropFailing(members: readonly Member[], error: unknown): Promise<undefined> {
    const isClosed = isKvsError(error, "TXN_CLOSED", "CLIENT_CLOSED");
    const isOfAll =
      members.length === 1 || this.#hasFailedTogether || isKvsError(error, "PROTOCOL_UNKNOWN_CODE");
    if ((isClosed || isAway(error) || this.#hasFailedTogether) && members.some(isNew)) {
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
  /** It has no error if the signal was aborted, or the database closed. */
  end(error?: unknown): void;
}

/** What `kvsdb/react` and `kvsdb/tanstack` call on a cursor. They import no code, so it has a name in place of a symbol. */
export interface JoiningCursor<T> {
  /** Adds the query to the group that all such callers of its handle share. The cursor can still be used, should that fail. */
  "~join"(listener: LiveListener<T>, signal: CancelSignal): Promise<{ caughtUp(): Promise<void> }>;
}

/** Implements `JoiningCursor`. A handle has further groups for other consistencies, and beyond `LIVE_GROUP_MAX` queries. */
export async function joinSharedGroup(
  source: GroupedSource,
  listener: LiveListener<DocumentObject>,
  signal: CancelSignal,
): Promise<LiveGroup> {
  const { groups, setUp } = source.readers;
  await setUp?.();
  const fitting = [...groups].filter((each) => each.fits(source));
  // An empty group is used again, since it counts the polls that it has abandoned.
  const group =
    fitting.find(({ isEmpty }) => !isEmpty) ?? fitting[0] ?? new LiveGroup(source.readers);
  groups.add(group);
  group.add(source, listener, signal);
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
  since: LivePosition | undefined;
  stored: readonly LiveDocument[];
  entries: readonly LiveEntry<DocumentObject>[];
}

function isAway(error: unknown): boolean {
  return isKvsError(error) && (error.retryable || error.code === "DEADLINE_EXCEEDED");
}

function isNew({ since }: Member): boolean {
  return since === undefined;
}

/** The steps count as one, because the other members have no result at the versions between them. */
function advance(member: Member, { token, version, steps, isWhole }: LiveAnswer): void {
  const isFirst = isNew(member);
  member.since = { token, version };
  if (steps.length === 0) return;
  try {
    const { stored, added, after, changes } = differenceOf(member.stored, merged(steps), isWhole);
    const all = [
      ...member.entries.map(({ document }) => document),
      ...decoded(added, member.source),
    ];
    member.stored = stored;
    member.entries = after.map(({ key, document }) => ({ key, document: all[document]! }));
    if (isFirst || changes.length > 0) member.listener.show(member.entries, version);
  } catch (error) {
    member.leave(error);
  }
}
