/** Brings a subject into a known state before its holder uses it, and compares all that it holds with the model. */
import { isKvsError } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { type ClusterClient } from "../cluster/cluster-client.ts";
import { collectionOf } from "../documents/workloads/collections.ts";
import { scoped } from "./draws.ts";
import { type Setup, isOrdered } from "./feature.ts";
import { scanKeys } from "./features/keys.ts";
import { judgeTexts } from "./judges.ts";
import { type State, documentsOf } from "./state.ts";
import type { Pending } from "./subject.ts";
import { changedIds, mixOf } from "./timeline.ts";
import type { Turn } from "./turn.ts";
import { type Doc, exactTextOf, textOf } from "./values.ts";

/** The id of a prepared transaction names its decision, so that any client can make it when the one who prepared it has died. */
export const PREPARED = { commit: "model-commit-", rollback: "model-rollback-" } as const;

export async function decidePrepared({ database, isTenant }: ClusterClient): Promise<void> {
  if (isTenant) return;
  for (const { globalId } of await database.inDoubt()) {
    if (globalId.startsWith(PREPARED.commit)) await database.commitPrepared(globalId);
    if (globalId.startsWith(PREPARED.rollback)) await database.rollbackPrepared(globalId);
  }
}

/** Makes the collection with its fixed indexes. Each call is harmless to repeat. */
export async function setUp({ client: { database }, subject, setup }: Turn): Promise<void> {
  const { name, kind, indexes } = setup;
  const collection = collectionOf(database, name);
  subject.note(() => "set up");
  const create = (): Promise<boolean> =>
    database.createCollection(name, kind.options).then(
      () => true,
      (error: unknown) => {
        if (!isKvsError(error, "COLLECTION_EXISTS") || subject.timeline.state.rows.size > 0)
          throw error;
        return false;
      },
    );
  // After each drop, the build of an index may make a collection without options.
  while (!(await create())) {
    subject.moveCount++;
    await collection.drop();
  }
  if (kind.schema !== undefined) await collection.setSchema(kind.schema);
  for (const index of indexes)
    if (index.isFixed)
      await collection.createIndex(index.fields, { ...index.options, name: index.name });
  subject.isSetUp = true;
}

export async function repair(turn: Turn): Promise<void> {
  await turn.subject.repair?.(turn);
  turn.subject.repair = undefined;
}

/** All that a subject holds, from one snapshot. */
interface Contents {
  readonly documents: readonly Doc[];
  readonly keys: readonly string[];
}

function readContents(database: Database, setup: Setup): Promise<Contents> {
  return database.transaction(
    async (within) => {
      const query = { filter: scoped(setup), hint: { $natural: 1 } } as const;
      const documents = await collectionOf(within, setup.name)
        .find(query, { exact: true })
        .toArray();
      const keys = await scanKeys({ setup, kv: within.kv, options: {} }, {});
      return {
        documents: documents as Doc[],
        keys: keys.map(({ key, value }) => textOf([key, value])),
      };
    },
    { readOnly: true, attempts: 1 },
  );
}

function differenceFrom(
  state: State,
  { documents, keys }: Contents,
  setup: Setup,
): string | undefined {
  const [found, wanted] = [documents, documentsOf(state)].map((list) => {
    const texts = list.map(exactTextOf);
    return isOrdered(setup.kind) ? texts : texts.toSorted();
  });
  const wantedKeys = Array.from(state.keys.values(), ({ key, value }) => textOf([key, value]));
  return judgeTexts(found!, wanted!) ?? judgeTexts(keys.toSorted(), wantedKeys.toSorted());
}

/** Compares every document, with its types and the order of its fields, and every key. */
export async function compareAll(turn: Turn): Promise<void> {
  const { client, subject, setup } = turn;
  const problem = differenceFrom(
    subject.timeline.state,
    await readContents(client.database, setup),
    setup,
  );
  turn.broke("a collection holds what was written", problem && `a scan ${problem}`);
}

/**
 * Finds out what has become of a write whose answer was lost. It has taken effect wholly or not at all, unless it is partial.
 * As long as it may be under way, only its whole effect settles the subject.
 *
 * @returns Whether the subject is settled.
 */
export async function settle(turn: Turn): Promise<boolean> {
  const { client, subject, setup, shared } = turn;
  const { pending, timeline } = subject;
  if (pending === undefined) return true;
  const isOver = shared.isCalm || (setup.isEmbedded && pending.environment !== client.environment);
  await decidePrepared(client);
  const contents = await readContents(client.database, setup);
  const moments = timeline.moments.slice(pending.from);
  const [before, last] = [moments[0]!.state, moments.at(-1)!];
  const fits = moments.map(({ state }) => differenceFrom(state, contents, setup) === undefined);
  const reached = fits.indexOf(true);
  if (!isKnown(fits, pending, isOver)) return false;
  subject.note(() => `settled after ${reached} of ${fits.length - 1} commits`);
  subject.pending = undefined;
  if (reached >= 0) timeline.moments.length = pending.from + reached + 1;
  else if (last.isPartial) last.state = partOf(before, last.state, contents);
  turn.broke(
    "a write takes effect wholly or not at all",
    differenceFrom(timeline.state, contents, setup),
  );
  // A write that leaves documents and values as they were shows only in their versions.
  if (fits[0]! && fits.at(-1)!)
    timeline.moments.at(-1)!.state = withoutVersions(before, last.state);
  turn.reach(reached === 0 ? "lost write without effect" : "lost write with effect");
  return true;
}

/** @param fits For the state before the write and for each that it leads through, whether the database has it. */
function isKnown(fits: readonly boolean[], { goesOn }: Pending, isOver: boolean): boolean {
  if (fits[0]!) return isOver;
  return fits.at(-1)! || (isOver && !(goesOn && fits.includes(true)));
}

/** The state in which those documents of a partial write were written that are found so. */
function partOf(before: State, after: State, { documents }: Contents): State {
  const found = new Map(documents.map((document) => [textOf(document._id), exactTextOf(document)]));
  const isWritten = (id: string): boolean =>
    (found.get(id) ?? "undefined") === exactTextOf(after.rows.get(id)?.document);
  return mixOf(before, after, changedIds(before, after).filter(isWritten));
}

function withoutVersions(before: State, after: State): State {
  const rows = new Map(before.rows);
  for (const [id, row] of rows)
    if (after.rows.get(id) !== row) rows.set(id, { ...row, version: NaN });
  for (const [name, row] of before.keys) if (after.keys.get(name) !== row) row.version = NaN;
  return { ...before, rows };
}
