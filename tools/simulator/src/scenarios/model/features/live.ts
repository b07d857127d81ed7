/**
 * Live queries that differ in one respect, and so must share nothing but their collection.
 *
 * 1. A result equals the model at its version.
 * 2. The versions of one reader never go back, and its changes lead from each result to the next.
 * 3. A reader leaves only once it has what a fresh query finds, with ties in the same order. In the audit, readers must
 *    get there after each single write, since the next one could make up for a result that was missed.
 */
import { CancelSource, isKvsError, pick, sleep } from "@kvs/env/internal";
import { type FindQuery, type LiveResult } from "@kvs/protocol";
import { type ClusterClient } from "../../cluster/cluster-client.ts";
import { drawFields, drawNewIds, endingWithId } from "../draws.ts";
import { type Feature, isCaseless, isSeries } from "../feature.ts";
import { absentAt, drawLookup, drawOperand, drawPath, matches } from "../filters.ts";
import { judgeTexts, orderOf } from "../judges.ts";
import { type Turn, allSettled, drawRequest, siblingOf } from "../turn.ts";
import { type Fields, show, textOf } from "../values.ts";
import { insertOf, writeOfDocuments } from "../writes.ts";
import {
  QUERY_RESPECTS,
  type Query,
  findQueryOf,
  hintedIndex,
  judgeQuery,
  matchesOf,
  projectedText,
} from "./documents.ts";
import { commitOrRollBack } from "./transactions.ts";

/** What a reader needs of a client. A read replica has no more. */
export type Reading = Pick<ClusterClient, "environment" | "database" | "notes" | "random">;

const FOLLOW_MS_MAX = 1500;
/** A slow reader pauses for up to this long after a result. */
const SLOW_MS_MAX = 400;
const LOOK_MS = 60;
/** A reader that still differs from so many fresh queries is stuck. A node that is cut off is healed sooner. */
const LOOKS_MAX = 600;
const NEW_RESULT_TRIES = 20;
const SINGLE_WRITES = 10;
const LOOKUPS = 4;

/** Queries to which the engine brings only the documents that have one of their values. */
const LOOKUP_RESPECTS: typeof QUERY_RESPECTS = {
  ...QUERY_RESPECTS,
  filter: (draw) => drawLookup(draw),
};

/** Only a hint keeps the plan, and with it the order of ties, from changing. An index that is dropped would end the query. */
function steady({ setup }: Turn, query: Query): Query {
  const hasOnePlan =
    typeof query.hint === "number" || hintedIndex(setup, query.hint)?.isFixed === true;
  return hasOnePlan ? query : { ...query, hint: undefined, sort: endingWithId(query.sort) };
}

/**
 * Follows one query until some writes have ended, and until it has arrived at their result.
 *
 * @param writes Makes them, or gives those under way. It may wait for the reader in between.
 */
async function follow(
  turn: Turn,
  query: Query,
  writes: (arrive: () => Promise<void>) => Promise<unknown>,
): Promise<void> {
  const { client, random, subject, setup } = turn;
  const { clock } = client.environment;
  const { collection } = turn.placeOf(turn.present);
  const [given, consistency] = [
    findQueryOf(setup, query),
    pick(random, ["linearizable", "local"] as const),
  ];
  const leaving = new CancelSource();
  let isSlow = random.chance(0.3);
  let last: LiveResult<Fields> | undefined;
  const read = async (): Promise<void> => {
    await sleep(clock, pick(random, [0, 0, 20]));
    subject.note(() => `live, ${consistency}: ${show(given)}`);
    for await (const result of collection
      .find(given, { consistency })
      .live({ signal: leaving.signal })) {
      turn.broke("a reader goes from result to result", problemAfter(last, result));
      subject.deferred.push(() => judgeResult(turn, query, result));
      if (last !== undefined)
        for (const { type } of result.changes) turn.reach(`live document ${type}`);
      last = result;
      if (isSlow) await sleep(clock, random.below(SLOW_MS_MAX));
    }
    if (!leaving.signal.aborted) turn.broke("a reader goes on until it leaves", show(given));
  };
  const arrive = async (): Promise<void> => {
    isSlow = false;
    for (let left = LOOKS_MAX; !leaving.signal.aborted; left--) {
      const problem = await differenceFromFresh(turn, given, last);
      if (problem === undefined) return turn.reach("live");
      if (left === 0)
        return turn.broke("a reader arrives at the last state", `${show(given)} ${problem}`);
      await sleep(clock, LOOK_MS);
    }
  };
  try {
    const reading = read();
    const writing = writes(arrive);
    // Whoever takes the subject next must not meet these writes, also after the reader has failed.
    await Promise.race([reading, writing.then(arrive)]).finally(() => {
      leaving.cancel();
      return writing.catch(() => undefined);
    });
  } catch (error) {
    // A follower may not have the index of the hint yet.
    const mayLag = consistency === "local" && !setup.isEmbedded;
    if (!mayLag || !isKvsError(error, "QUERY_BAD_HINT")) throw error;
  }
}

async function differenceFromFresh(
  turn: Turn,
  query: FindQuery,
  last: LiveResult<Fields> | undefined,
): Promise<string | undefined> {
  if (last === undefined) return "has no result";
  const fresh = await turn
    .placeOf(turn.present)
    .collection.find(query, { consistency: "linearizable" })
    .toArray();
  const text = query.projection === undefined ? textOf : projectedText;
  return judgeTexts(last.documents.map(text), fresh.map(text));
}

/** Rule 1. */
function judgeResult(turn: Turn, query: Query, { documents, version }: LiveResult<Fields>): void {
  const problems = turn.subject.timeline
    .statesAt(version)
    ?.map((state) => judgeQuery(documents, query, turn.viewOf(state)));
  if (problems?.includes(undefined) === false)
    turn.broke(
      "a live result equals the model",
      `${show(query)} at version ${version} ${problems.at(-1)}`,
    );
}

/** Rule 2. */
function problemAfter(
  last: LiveResult<Fields> | undefined,
  { version, documents, changes }: LiveResult<Fields>,
): string | undefined {
  if (last !== undefined && version < last.version)
    return `version ${version} has followed ${last.version}`;
  const list = [...(last?.documents ?? [])];
  for (const change of changes) {
    if (change.type === "moved") list.splice(change.to, 0, ...list.splice(change.from, 1));
    else if (change.type === "left") list.splice(change.index, 1);
    else list.splice(change.index, change.type === "changed" ? 1 : 0, change.document);
  }
  return textOf(list) === textOf(documents) ? undefined : `${show(changes)} do not give the result`;
}

/** For a reader that does not hold the subject, and follows whatever others write for a while. */
export function followLive(turn: Turn): Promise<void> {
  const query = { ...drawRequest(QUERY_RESPECTS, turn.drawFrom()), hint: undefined };
  const pause = sleep(turn.client.environment.clock, turn.random.below(FOLLOW_MS_MAX));
  return follow(turn, steady(turn, query), () => pause);
}

/**
 * Writes the first documents of a result, and sometimes those that the query holds in reserve behind them. Mostly it is a
 * result that its limit cuts short, since only that has a reserve.
 */
function writeFirstResults(turn: Turn, queries: readonly Query[]): Promise<void> {
  const { random } = turn;
  const draw = turn.drawFrom();
  const view = turn.viewOf(draw.state);
  const cut = queries.filter((each) => matchesOf(view, each).length > 2 * (each.limit ?? Infinity));
  const query = steady(turn, pick(random, cut.length > 0 && random.chance(0.8) ? cut : queries));
  const sorted = matchesOf(view, query).toSorted(orderOf(query.sort ?? {}));
  const count = pick(random, [1, 2, 2 * (query.limit ?? 1) + 3, 2 * (query.limit ?? 1) + 7]);
  return turn.write({
    name: "write of results",
    write: writeOfDocuments(draw, sorted.slice(0, count)),
  });
}

/** Inserts a document that a query matches, perhaps for a field that it lacks. Drawn documents seldom do. */
function writeNewResult(turn: Turn, query: Query): Promise<void> {
  const draw = turn.drawFrom();
  const sparse = { ...draw, setup: { ...draw.setup, missingShare: 0.3 } };
  const [_id] = drawNewIds(draw, 1);
  const caseless = isCaseless(draw.setup, query.collation);
  for (let left = NEW_RESULT_TRIES; left > 0; left--) {
    const document = { _id: _id!, ...drawFields(sparse) };
    if (matches(query.filter, document, caseless))
      return turn.write({ name: "insert of a result", write: insertOf([document]) });
  }
  return turn.write();
}

/** Follows one query in both databases, of which each must give its own documents. */
async function followInBoth(turn: Turn, query: Query, writes: Promise<unknown>): Promise<void> {
  const twin = await turn.withTwin();
  if (twin === undefined) return;
  // The holder of the twin may drop its collection, and with it the index of a hint.
  const unhinted = steady(turn, { ...query, hint: undefined });
  await allSettled([turn, twin].map((each) => follow(each, unhinted, () => writes)));
  turn.reach("live in two databases");
}

async function followWrites(turn: Turn): Promise<void> {
  const { random, client } = turn;
  const draw = turn.drawFrom();
  const families = [QUERY_RESPECTS, LOOKUP_RESPECTS].flatMap((respects) => {
    const request = drawRequest(respects, draw);
    const sibling = (): Query => siblingOf({ kind: { respects }, request }, draw);
    return [request, random.chance(0.2) ? request : sibling(), sibling()];
  });
  const write = async (): Promise<void> => {
    for (let left = 3 + random.below(8); left > 0; left--) {
      await sleep(client.environment.clock, pick(random, [0, 0, 5, 60]));
      if (random.chance(0.35)) await writeFirstResults(turn, families);
      else if (random.chance(0.4)) await writeNewResult(turn, pick(random, families));
      else await (random.chance(0.8) ? turn.write() : commitOrRollBack(turn));
    }
  };
  const writes = write();
  const readers = families.map((query) => follow(turn, steady(turn, query), () => writes));
  await allSettled([writes, ...readers, followInBoth(turn, pick(random, families), writes)]);
}

/** Moves single documents in and out of a short result and its reserve, and waits for the reader after each. */
function followEachMove(turn: Turn): Promise<void> {
  const { random } = turn;
  const query = steady(turn, {
    ...drawRequest(QUERY_RESPECTS, turn.drawFrom()),
    ...(random.chance(0.7) && { filter: {}, skip: undefined }),
    sort: { n: pick(random, [1, -1] as const) },
    limit: 1 + random.below(3),
    hint: undefined,
  });
  return follow(turn, query, async (arrive) => {
    await arrive();
    for (let left = SINGLE_WRITES; left > 0; left--) {
      const draw = turn.drawFrom();
      const sorted = matchesOf(turn.viewOf(draw.state), query).toSorted(orderOf(query.sort!));
      if (sorted.length === 0) return;
      const document = pick(random, random.chance(0.7) ? sorted.slice(0, query.limit) : sorted);
      const neighbour = pick(random, [sorted[0]!, sorted.at(-1)!, pick(random, sorted)]);
      const update = { $set: { n: ((neighbour["n"] as number) ?? 0) + random.below(3) - 1 } };
      const write = writeOfDocuments(draw, [document], update);
      await turn.write({ name: "move of a result", write });
      await arrive();
      turn.reach("live after each write");
    }
  });
}

/** Follows some lookups, also with null, which equals a missing field. It waits for the reader after each new result. */
async function followEachInsert(turn: Turn): Promise<void> {
  for (let left = LOOKUPS; left > 0; left--) {
    const draw = turn.drawFrom();
    const [path, drawn] = [drawPath(draw), drawRequest(LOOKUP_RESPECTS, draw)];
    const filter =
      left % 2 === 0
        ? drawn.filter
        : { [path]: { $in: [drawOperand(draw, path), absentAt(path)] } };
    const query = steady(turn, { ...drawn, filter, skip: undefined, limit: undefined });
    await follow(turn, query, async (arrive) => {
      await arrive();
      await writeNewResult(turn, query).then(arrive);
      await writeNewResult(turn, query);
    });
  }
}

async function followEachWrite(turn: Turn): Promise<void> {
  await followEachMove(turn);
  await followEachInsert(turn);
}

export const live: Feature = {
  name: "live",
  fits: (kind) => !isSeries(kind),
  steps: [{ name: "live", weight: 4, take: followWrites }],
  audit: followEachWrite,
};
