/**
 * Readers follow live queries on two collections, and the audit judges each result that they have seen.
 *
 * 1. A result equals that of a plain model at its version. Transactions write `board`, and each puts what it writes into a
 *    key, whose version is that of the commit. `events` gets single inserts, which followers apply in runs. An event is
 *    there from the first version at which anybody has seen it, or from that of a put after its answer.
 * 2. The versions of one reader never go back, and its changes lead from each result to the next.
 * 3. A reader leaves only once it has what a fresh query finds, so one that is stuck keeps the run from ending.
 */
import { CancelSource, isKvsError, pick, sleep } from "@kvs/env";
import { type FindQuery, type LiveResult } from "@kvs/protocol";
import { type ClusterClient } from "../cluster/cluster-client.ts";
import { type Workload } from "../cluster/workload.ts";
import { collectionOf, drawSome, drawTransaction } from "../documents/workloads/collections.ts";

const [BOARD, EVENTS] = ["board", "events"];
const LOG_PREFIX = "board-log/";
/** More than a query with a limit holds beyond it, so that it has to run again when many leave. */
const BOARD_IDS = 24;
const FOLLOW_MS_MAX = 1500;
/** A slow reader pauses for up to this long after a result. */
const SLOW_MS_MAX = 400;
const LOOK_MS = 100;

type Row = { readonly _id: string; readonly team: number; readonly score: number };
/** An id without a row is deleted. */
type Write = { readonly id: string; readonly row?: Row };

/** A query, and the same in plain JavaScript, on rows in the order of their ids. */
interface Shape {
  readonly collection: string;
  readonly query: FindQuery;
  model(rows: readonly Row[]): readonly object[];
}

const best = (rows: readonly Row[]): Row[] => rows.toSorted((a, b) => b.score - a.score);
const BEST = { score: -1, _id: 1 } as const;

const SHAPES: readonly Shape[] = [
  { collection: BOARD, query: { sort: { _id: 1 } }, model: (rows) => rows },
  { collection: BOARD, query: { sort: BEST, limit: 2 }, model: (rows) => best(rows).slice(0, 2) },
  {
    collection: BOARD,
    query: { filter: { team: 1 }, sort: BEST, skip: 1, limit: 3, projection: { _id: 0, score: 1 } },
    model: (rows) =>
      best(rows.filter(({ team }) => team === 1))
        .slice(1, 4)
        .map(({ score }) => ({ score })),
  },
  {
    collection: BOARD,
    query: { filter: { score: { $gt: 5 } }, sort: BEST },
    model: (rows) => best(rows.filter(({ score }) => score > 5)),
  },
  { collection: EVENTS, query: { sort: BEST, limit: 4 }, model: (rows) => best(rows).slice(0, 4) },
];

/** What a reader needs of a client. A read replica has no more. */
export type Reading = Pick<ClusterClient, "environment" | "database" | "notes" | "random">;

interface Seen extends Pick<LiveResult<object>, "documents" | "version"> {
  readonly shape: Shape;
}

export class LiveBoards implements Workload {
  readonly weight = 40;
  readonly #seen: Seen[] = [];
  /** By the id of an event, a version at which it is known to be there. */
  readonly #eventVersions = new Map<string, number>();
  #count = 0;

  async step(client: ClusterClient): Promise<void> {
    const { random, environment } = client;
    if (!random.chance(0.15)) return this.#write(client);
    const writing = async (): Promise<void> => {
      for (let left = random.below(20); left > 0; left--) {
        await sleep(environment.clock, random.below(100));
        await this.#write(client);
      }
    };
    for (const ended of await Promise.allSettled([this.follow(client), writing()]))
      if (ended.status === "rejected") throw ended.reason;
  }

  /** Follows one query for a while. @throws {KvsError} what the reader is told. */
  async follow(reading: Reading): Promise<void> {
    const { database, random, notes, environment } = reading;
    const shape = pick(random, SHAPES);
    const consistency = pick(random, ["linearizable", "local"] as const);
    const endMs = environment.clock.monotonicMs() + random.below(FOLLOW_MS_MAX);
    const isSlow = random.chance(0.3);
    const leaving = new CancelSource();
    let last: LiveResult<object> | undefined;
    const read = async (): Promise<void> => {
      const cursor = collectionOf(database, shape.collection).find(shape.query, { consistency });
      for await (const result of cursor.live({ signal: leaving.signal })) {
        const problem = problemAfter(last, result);
        if (problem !== undefined) notes.broke("a reader goes from result to result", problem);
        notes.probe(last === undefined ? "live.began" : `live.${result.changes[0]!.type}`);
        this.#note({ shape, documents: result.documents, version: result.version });
        last = result;
        if (isSlow && environment.clock.monotonicMs() < endMs)
          await sleep(environment.clock, random.below(SLOW_MS_MAX));
      }
    };
    const arrive = async (): Promise<void> => {
      await sleep(environment.clock, Math.max(0, endMs - environment.clock.monotonicMs()));
      while (
        !leaving.signal.aborted &&
        !isEqual(await freshResult(reading, shape), last?.documents)
      )
        await sleep(environment.clock, LOOK_MS);
    };
    await Promise.race([read(), arrive()]).finally(() => leaving.cancel());
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const log = await database.kv.scan<Write[]>({ prefix: LOG_PREFIX }).toArray();
    const board = log.toSorted((left, right) => left.version - right.version);
    const events = ((await collectionOf(database, EVENTS).find().toArray()) as Row[]).map(
      (row) => ({
        value: [{ id: row._id, row }],
        version: this.#eventVersions.get(row._id) ?? Infinity,
      }),
    );
    return this.#seen.flatMap(({ shape, documents, version }) => {
      const commits = (shape.collection === BOARD ? board : events).filter(
        (commit) => commit.version <= version,
      );
      const wanted = shape.model(rowsAfter(commits.flatMap(({ value }) => value)));
      if (isEqual(documents, wanted)) return [];
      const [query, got, model] = [shape.query, documents, wanted].map((it) => JSON.stringify(it));
      return [`${query} on ${shape.collection} gave ${got} at version ${version}, not ${model}`];
    });
  }

  async #write(client: ClusterClient): Promise<void> {
    const { database, random } = client;
    const rowOf = (_id: string): Row => ({ _id, team: random.below(2), score: random.below(10) });
    if (random.chance(0.02)) {
      await collectionOf(database, BOARD).createIndex({ team: 1, score: -1 });
    } else if (random.chance(0.4)) {
      const events = drawSome(random, 4, () => ({
        ...rowOf(`e${this.#count++}`),
        score: this.#count + random.below(8),
      }));
      await Promise.all(events.map((event) => collectionOf(database, EVENTS).insertOne(event)));
      const { version } = await database.kv.put("events-seen", 0);
      for (const { _id } of events) this.#noteEvent(_id, version);
    } else {
      const deletesShare = pick(random, [0, 0, 0.2, 1]);
      const writes = drawSome(random, random.chance(0.15) ? 2 * BOARD_IDS : 2, (): Write => {
        const id = `b${random.below(BOARD_IDS)}`;
        return random.chance(deletesShare) ? { id } : { id, row: rowOf(id) };
      });
      await this.#commit(client, writes);
    }
  }

  /** The ids are written in order, so that transactions seldom deadlock. */
  async #commit(client: ClusterClient, writes: readonly Write[]): Promise<void> {
    const sorted = writes.toSorted((left, right) => compareIds(left.id, right.id));
    await client.database.transaction(async (transaction) => {
      const board = collectionOf(transaction, BOARD);
      for (const { id, row } of sorted) {
        // A deletion that finds nothing would conflict with no insert, and the log would claim that it came later.
        await board.replaceOne({ _id: id }, { ...row, stamp: this.#count++ }, { upsert: true });
        await (row === undefined
          ? board.deleteOne({ _id: id })
          : board.replaceOne({ _id: id }, row));
      }
      await transaction.kv.put(`${LOG_PREFIX}${this.#count++}`, sorted);
    }, drawTransaction(client));
  }

  #note(seen: Seen): void {
    this.#seen.push(seen);
    if (seen.shape.collection !== EVENTS) return;
    for (const { _id } of seen.documents as Row[]) this.#noteEvent(_id, seen.version);
  }

  #noteEvent(id: string, version: number): void {
    this.#eventVersions.set(id, Math.min(version, this.#eventVersions.get(id) ?? Infinity));
  }
}

/** @returns `null` while nobody can tell. */
async function freshResult({ database }: Reading, shape: Shape): Promise<object[] | null> {
  const cursor = collectionOf(database, shape.collection).find(shape.query, {
    consistency: "linearizable",
  });
  return cursor.toArray().catch((error: unknown) => {
    if (isKvsError(error) && (error.retryable || error.code === "DEADLINE_EXCEEDED")) return null;
    throw error;
  });
}

/** Rule 2. */
function problemAfter(
  last: LiveResult<object> | undefined,
  { version, documents, changes }: LiveResult<object>,
): string | undefined {
  if (last !== undefined && version < last.version)
    return `version ${version} has followed ${last.version}`;
  const list = [...(last?.documents ?? [])];
  for (const change of changes) {
    if (change.type === "moved") list.splice(change.to, 0, ...list.splice(change.from, 1));
    else if (change.type === "left") list.splice(change.index, 1);
    else list.splice(change.index, change.type === "changed" ? 1 : 0, change.document);
  }
  return isEqual(list, documents) ? undefined : `${JSON.stringify(changes)} do not give the result`;
}

function rowsAfter(writes: readonly Write[]): Row[] {
  const rows = new Map(writes.map(({ id, row }) => [id, row]));
  return [...rows.values()]
    .filter((row) => row !== undefined)
    .toSorted((left, right) => compareIds(left._id, right._id));
}

function compareIds(left: string, right: string): number {
  return Number(left > right) - Number(left < right);
}

function isEqual(left: unknown, right: unknown): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}
