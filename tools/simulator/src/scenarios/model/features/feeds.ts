/**
 * Change feeds with filters, which outlive crashes by their tokens.
 *
 * 1. Each change follows the document as the feed had left it.
 * 2. The commits lead through every state of the timeline that differs within the filter, each at its version.
 * 3. A feed fails with `HISTORY_LOST` only if the log may have given up commits, and then names a later token.
 */
import { isKvsError, sleep } from "@kvs/env";
import { type DocumentCommit } from "@kvs/protocol";
import { scoped } from "../draws.ts";
import { type Feature, isCaseless, isSeries } from "../feature.ts";
import { drawFilter, matches, nudged } from "../filters.ts";
import { judgeTexts, judgeValue } from "../judges.ts";
import { type State, documentsOf } from "../state.ts";
import type { Turn } from "../turn.ts";
import { type Fields, show, textOf } from "../values.ts";

const PROMISE = "a feed gives everything, or an error";
/** A commit that is owed comes within this time, unless something is broken. */
const WAIT_MS = 3000;
const FEEDS_MAX = 3;

interface Feed {
  readonly filter: Fields;
  token: string;
  /** The texts of the documents that it has told of, by those of their ids. */
  readonly told: Map<string, string>;
  /** The place in the timeline that it has reached. */
  place: number;
  version: number;
}

type Commit = DocumentCommit<Record<string, unknown>, unknown>;

function feedsOf({ subject: { kept } }: Turn): Feed[] {
  if (!kept.has("feeds")) kept.set("feeds", []);
  return kept.get("feeds") as Feed[];
}

function textsOf({ setup }: Turn, state: State, filter: Fields): Map<string, string> {
  const matching = documentsOf(state).filter((document) =>
    matches(filter, document, isCaseless(setup)),
  );
  return new Map(matching.map((document) => [textOf(document._id), textOf(document)]));
}

function differenceOf(told: Feed["told"], wanted: Feed["told"]): string | undefined {
  return judgeTexts([...told.values()].toSorted(), [...wanted.values()].toSorted());
}

/** Its filter mostly differs from that of the last feed in one operand. */
async function open(turn: Turn): Promise<Feed> {
  const { random, subject, setup } = turn;
  const { timeline } = subject;
  const last = feedsOf(turn).at(-1);
  const filter =
    (last !== undefined && random.chance(0.6) ? nudged(last.filter, random) : undefined) ??
    drawFilter(turn.drawFrom());
  const snapshot = random.chance(0.4);
  subject.note(() => `watch ${show({ filter, snapshot })}`);
  await using changes = turn
    .placeOf(turn.present)
    .collection.watch(scoped(setup, filter), { snapshot });
  const [wanted, place] = [textsOf(turn, timeline.state, filter), timeline.moments.length - 1];
  if (!snapshot) return { filter, token: await changes.token(), told: wanted, place, version: 0 };
  const feed = { filter, token: "", told: new Map<string, string>(), place, version: 0 };
  const { value } = await changes[Symbol.asyncIterator]().next();
  turn.broke(PROMISE, apply(turn, feed, value as Commit) ?? differenceOf(feed.told, wanted));
  return feed;
}

/** Rule 1. Only a time series tells of one document twice in a commit. @returns What is wrong. */
function apply(
  { setup }: Turn,
  feed: Feed,
  { token, version, changes }: Commit,
): string | undefined {
  if (version <= feed.version) return `version ${version} comes after ${feed.version}`;
  [feed.token, feed.version] = [token, version];
  const ids = new Set<string>();
  for (const change of changes) {
    if (!("id" in change)) feed.told.clear();
    if (!("id" in change)) continue;
    const id = textOf(change.id);
    if (ids.has(id) && !isSeries(setup.kind)) return `a commit changes ${id} twice`;
    ids.add(id);
    const problem = judgeValue(
      "previous" in change ? textOf(change.previous) : undefined,
      feed.told.get(id),
    );
    if (problem !== undefined)
      return `as the document before the ${change.type} of ${id}, it ${problem}`;
    if ("value" in change) feed.told.set(id, textOf(change.value));
    else feed.told.delete(id);
  }
  return undefined;
}

/** Moves on to the last moment that the feed has told of. @returns The documents of the next, unless it has told of all. */
function advance(turn: Turn, feed: Feed): Feed["told"] | undefined {
  const { timeline } = turn.subject;
  for (; feed.place + 1 < timeline.moments.length; feed.place++) {
    const wanted = textsOf(turn, timeline.moments[feed.place + 1]!.state, feed.filter);
    if (differenceOf(feed.told, wanted) !== undefined) return wanted;
  }
  return undefined;
}

/** Rule 2. A commit that leaves the documents as they were may be told or not. @returns What is wrong. */
function judgeCommit(
  turn: Turn,
  feed: Feed,
  commit: Commit,
  wanted: Feed["told"],
): string | undefined {
  const { timeline } = turn.subject;
  const [before, moment] = [new Map(feed.told), timeline.moments[feed.place + 1]!];
  const problem = apply(turn, feed, commit);
  if (problem !== undefined || differenceOf(feed.told, before) === undefined) return problem;
  if (commit.version <= moment.after || commit.version > moment.by)
    return `the commit that is owed lies in (${moment.after}, ${moment.by}], and not at ${commit.version}: ${show(commit.changes)}; before it, the feed ${differenceOf(before, wanted)}`;
  if (!moment.isPartial) timeline.pin(moment, commit.version);
  const isBetween = (id: string): boolean =>
    [before.get(id), wanted.get(id)].includes(feed.told.get(id));
  return moment.isPartial && [...before.keys(), ...feed.told.keys()].every(isBetween)
    ? undefined
    : differenceOf(feed.told, wanted);
}

/** Reads what is owed. @returns False if the feed cannot go on. */
async function catchUp(turn: Turn, feed: Feed): Promise<boolean> {
  const { client, shared, setup, subject } = turn;
  subject.note(() => `go on with the feed ${show(feed.filter)}`);
  await using changes = turn
    .placeOf(turn.present)
    .collection.watch(scoped(setup, feed.filter), { from: feed.token });
  const commits = changes[Symbol.asyncIterator]();
  try {
    for (let wanted = advance(turn, feed); wanted !== undefined; wanted = advance(turn, feed)) {
      const next = commits.next();
      const commit = (await Promise.race([next, sleep(client.environment.clock, WAIT_MS)]))
        ?.value as Commit | undefined;
      if (commit === undefined) {
        next.catch(() => undefined);
        turn.broke(
          PROMISE,
          shared.isCalm ? `it ends early, and ${differenceOf(feed.told, wanted)}` : undefined,
        );
        return true;
      }
      const problem = judgeCommit(turn, feed, commit, wanted);
      turn.broke(PROMISE, problem);
      if (problem !== undefined) return false;
      turn.reach("feed");
    }
    return true;
  } catch (error) {
    if (!isKvsError(error, "HISTORY_LOST")) throw error;
    const isRight =
      (shared.keepsFewChanges || shared.hasBeenFull()) &&
      (error.details["oldestToken"] as string) > feed.token;
    turn.broke(PROMISE, isRight ? undefined : `from ${feed.token} it fails: ${error.message}`);
    turn.reach("feed that is lost");
    return false;
  }
}

async function catchUpAll(turn: Turn, share: number): Promise<void> {
  const feeds = feedsOf(turn);
  for (const feed of feeds.filter(() => turn.random.chance(share)))
    if (!(await catchUp(turn, feed))) feeds.splice(feeds.indexOf(feed), 1);
}

async function follow(turn: Turn): Promise<void> {
  const feeds = feedsOf(turn);
  if (turn.shared.keepsFewChanges && feeds.length === 0)
    await turn.client.database.setChangeRetention({ mode: "on", maxBytes: 1 << 16 });
  if (feeds.length < 2 || turn.random.chance(0.3)) {
    const feed = await open(turn);
    if (feeds.push(feed) > FEEDS_MAX) feeds.shift();
  }
  for (let left = 1 + turn.random.below(3); left > 0; left--) await turn.write();
  await catchUpAll(turn, 0.7);
}

export const feeds: Feature = {
  name: "feeds",
  steps: [{ name: "feed", weight: 5, take: follow }],
  audit: (turn) => catchUpAll(turn, 1),
};
