/**
 * Transactions write and roll back while a second caller reads. Both callers repeat one set of reads,
 * so whatever a read of one caller leaves in a cache, the same read of the other caller can find.
 *
 *   writer     write ─▶ read ─▶ roll back ─▶ write the same ids ─▶ read ─▶ roll back … ─▶ commit
 *   observer   read     read    read, read                         read    read, read     read
 *
 * Each attempt writes the same ids with other contents, and by the same calls. It therefore also
 * reuses the positions in its transaction, and the sequence numbers that the rollback has freed.
 *
 * Half of the plans instead write all ids before the savepoint, and one of them in each attempt. The
 * number of writes then stays the same, while a document returns to the transaction's earlier write.
 */
import { pick, shuffle } from "@kvs/env/internal";
import { type Executor, type Transaction, encodeCreateOptions } from "@kvs/protocol/internal";
import { drawSome } from "../../documents/workloads/collections.ts";
import { encodeDefinition } from "../change-indexes.ts";
import { drawFields, drawKnownId, drawNewIds } from "../draws.ts";
import { type Feature, isSeries } from "../feature.ts";
import type { State } from "../state.ts";
import { Subject } from "../subject.ts";
import { type Read, type Source, Turn, allSettled } from "../turn.ts";
import type { Doc } from "../values.ts";
import { upsertOf } from "../writes.ts";
import { commit, inTransaction } from "./transactions.ts";

const BESIDE = "beside a rollback";
const ATTEMPTS = 3;

/** The documents that each attempt writes, and the reads that follow. */
interface Plan {
  readonly attempts: readonly (readonly Doc[])[];
  /** What each transaction writes before its savepoint. */
  readonly kept: readonly Doc[];
  readonly reads: readonly Read[];
}

/** Each feature has one read. Its operands come from the written documents, so that a leak changes its result. */
function drawPlan(turn: Turn): Plan {
  const { random, setup } = turn;
  const draw = turn.drawFrom();
  const drawId = (): Doc["_id"] =>
    random.chance(0.5) ? drawKnownId(draw) : drawNewIds(draw, 1)[0]!;
  const ids = drawSome(random, 3, drawId);
  const drawDocument = (_id: Doc["_id"]): Doc => ({ _id, ...drawFields(draw) });
  const kept = random.chance(0.5) ? ids.map(drawDocument) : [];
  const attempts = Array.from({ length: ATTEMPTS }, (_, at) =>
    (kept.length === 0 ? ids : [ids[at % ids.length]!]).map(drawDocument),
  );
  // A value that an index refuses, such as a short vector, is no valid operand either.
  const storable = [...kept, ...attempts.flat()].filter(
    (each) => !setup.indexes.some((index) => index.refuses?.(each)),
  );
  const documents = [...storable, ...draw.documents.filter(({ _id }) => ids.includes(_id))];
  const reads = setup.features
    .flatMap(({ reads: kinds }) =>
      kinds ? [turn.choose(kinds, (name) => `${name} ${BESIDE}`)] : [],
    )
    .map((kind) => turn.drawRead({ ...draw, documents }, BESIDE, kind));
  return { attempts, kept, reads };
}

/** The callers read concurrently, each in an order of its own. */
async function readAll(turn: Turn, { reads }: Plan, ...sources: Source[]): Promise<void> {
  await allSettled(
    sources.map(async (source) => {
      for (const read of shuffle(turn.random, [...reads])) await turn.read(source, read);
    }),
  );
}

/** @returns The transaction, with its state after the writes. */
async function writeAll(
  turn: Turn,
  within: Transaction,
  documents: readonly Doc[],
  before: State = turn.subject.timeline.state,
): Promise<Source> {
  let state = before;
  for (const document of documents)
    state = await turn.writeWithin(within, state, {
      name: "upsert",
      write: upsertOf(turn.setup, document),
    });
  return { where: "in a transaction", within, states: [state] };
}

/** The observer is outside transactions, or in one that takes no locks and may write the same ids. */
async function withObserver(
  turn: Turn,
  plan: Plan,
  body: (observer: Source) => Promise<void>,
): Promise<void> {
  const { random } = turn;
  if (random.chance(0.4)) return body({ ...turn.present, where: BESIDE });
  return inTransaction(turn, { mode: "optimistic" }, async (tx) => {
    const documents = random.chance(0.5) ? [] : plan.attempts.at(-1)!;
    await body({ ...(await writeAll(turn, tx, documents)), where: BESIDE });
  });
}

async function rollBackBesideReads(turn: Turn): Promise<void> {
  const { random, subject } = turn;
  const plan = drawPlan(turn);
  const left = [...plan.attempts];
  await withObserver(turn, plan, async (observer) => {
    await readAll(turn, plan, observer);
    while (left.length > 0)
      await inTransaction(turn, {}, async (tx) => {
        const [before] = (await writeAll(turn, tx, plan.kept)).states;
        const savepoint = await tx.savepoint();
        const attempt = async (undo: () => Promise<unknown>): Promise<void> => {
          await readAll(turn, plan, await writeAll(turn, tx, left.shift()!, before), observer);
          await turn.readUnreached(observer);
          subject.note(() => "roll back");
          await allSettled([readAll(turn, plan, observer), undo()]);
        };
        while (left.length > 1 && (plan.kept.length > 0 || random.chance(0.5)))
          await attempt(() => tx.rollbackTo(savepoint));
        await attempt(() => tx.rollback());
      });
    await readAll(turn, plan, observer);
  });
  await inTransaction(turn, {}, async (tx) => {
    const { states } = await writeAll(turn, tx, pick(random, plan.attempts));
    await commit(turn, states[0]!, () => tx.commit());
  });
  await readAll(turn, plan, turn.present);
  turn.reach("rollback beside reads");
}

/** Creates the collection and its indexes in a transaction, as MongoDB's drivers do. */
async function createWithin({ setup }: Turn, tx: Transaction): Promise<void> {
  const { executor } = tx as unknown as { readonly executor: Executor };
  const { name: collection, kind, indexes } = setup;
  const options = encodeCreateOptions(kind.options);
  await executor.execute({ type: "createCollection", collection, options }, {});
  for (const index of indexes)
    await executor.execute(
      { type: "createIndex", collection, definition: encodeDefinition(index) },
      {},
    );
}

/** No transaction commits, so the observer finds neither the collection nor its indexes. */
async function rollBackCreation(owner: Turn): Promise<void> {
  const { client, setup, shared, random } = owner;
  if (!setup.isEmbedded) return; // the wire protocol cannot create a collection in a transaction
  const turn = new Turn(
    client,
    new Subject({
      ...setup,
      name: `${setup.name}-new-${setup.number}`,
      kind: { name: setup.kind.name, options: setup.kind.options },
      features: setup.features.filter(({ name }) => name !== "keys"),
      indexes: setup.indexes.map((index) => ({ ...index, isFixed: false })),
    }),
    shared,
  );
  const plan = drawPlan(turn);
  const observer = { ...turn.present, where: BESIDE };
  for (const documents of plan.attempts.slice(random.below(2)))
    await inTransaction(turn, {}, async (tx) => {
      await createWithin(turn, tx);
      await readAll(turn, plan, await writeAll(turn, tx, documents), observer);
      await allSettled([readAll(turn, plan, observer), tx.rollback()]);
    });
  await readAll(turn, plan, observer);
  turn.reach("rollback of a new collection");
}

export const newCollections: Feature = {
  name: "new collections",
  fits: (kind) => !isSeries(kind),
  isImplied: true,
  steps: [{ name: "rollback of a new collection", weight: 0.5, take: rollBackCreation }],
};

export const rollbacks: Feature = {
  name: "rollbacks",
  steps: [{ name: "rollback beside reads", weight: 4, take: rollBackBesideReads }],
};
