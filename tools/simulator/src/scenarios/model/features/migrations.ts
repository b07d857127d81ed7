/**
 * The steps of migrations on every kind of collection. Most collections are declared from then on.
 *
 * All subjects of a database share its list of migrations. Each appends one, and names the earlier ones without their `run`.
 * So no migration is resumed here; the scenario `queues` checks that.
 */
import { CancelSource, isKvsError, pick } from "@kvs/env/internal";
import { type MigrationStep, migrate, migrationStatus } from "@kvs/protocol";
import { type Feature, isSeries } from "../feature.ts";
import { Draft } from "../state.ts";
import type { Turn } from "../turn.ts";
import { WRONG_TYPE, drawUpdate, isModified, trimsArray, updated } from "../updates.ts";
import { type Doc, exactTextOf, textOf } from "../values.ts";
import { TTL_MS, ignoreLoss, workFenced } from "./leases.ts";

/** A migration is given up after so long. A client that has lost its cluster would wait for the lease without end. */
const WAIT_MS = 5000;

export const migrations: Feature = {
  name: "migrations",
  fits: ({ isCrowded }) => isCrowded !== true,
  steps: [
    { name: "walk of a migration", weight: 1, take: walk },
    { name: "transaction of a migration", weight: 1, take: transact },
  ],
};

/** Applies a drawn update to every document, as operators or as a replacement. */
async function walk(turn: Turn): Promise<void> {
  const { random, setup, subject } = turn;
  const draw = turn.drawFrom();
  const update = drawUpdate(draw);
  const results = draw.documents.map((document) => updated(document, update));
  if (isSeries(setup.kind) || results.includes(WRONG_TYPE)) return;
  const draft = new Draft(setup, draw.state);
  const modified = (results as Doc[]).filter((it, at) =>
    isModified(draw.documents[at]!, update, it),
  );
  draft.replace(modified, true);
  if (draft.refusals.size + draft.doubts.size > 0) return;
  const options = { batchSize: pick(random, [3, 10, 500]), exact: random.chance(0.5) };
  const stored = new Draft(setup, draw.state);
  const change = ({ _id }: Doc): object => {
    const replacement = random.chance(0.5) ? draft.rowOf(_id)?.document : undefined;
    const before = stored.rowOf(_id)?.document;
    // Without `exact`, a replacement keeps the stored type of an equal number, and an operator does not.
    const mayKeepType = !options.exact && textOf(before) !== exactTextOf(before);
    // A trimmed array may end up the same, and only the operator then writes the document.
    const isTrimmed = before !== undefined && trimsArray(before, update);
    return mayKeepType || isTrimmed ? update : (replacement ?? update);
  };
  await runMigration(turn, async (step) => {
    subject.note(() => `walk by ${options.batchSize}: ${exactTextOf(update)}`);
    const send = (): Promise<boolean> => step.walk(setup.name, change, options).then(() => true);
    await turn.commit([draft.state], send, { isPartial: true });
    if (modified.length > 0) turn.reach("walk of a migration");
  });
}

async function transact(turn: Turn): Promise<void> {
  if (isValidated(turn)) return; // the drawn writes expect the validation that a step skips
  await runMigration(turn, async (step) => {
    turn.subject.note(() => "transaction of a migration");
    await workFenced(turn, (body) => step.transaction(body));
    turn.reach("transaction of a migration");
  });
}

/** Calls `body` at most once. */
async function runMigration(
  turn: Turn,
  body: (step: MigrationStep) => Promise<void>,
): Promise<void> {
  const { database, environment } = turn.client;
  const earlier = (await migrationStatus(database)).migrations.map(({ name }) => ({ name }));
  const stop = new CancelSource();
  let runCount = 0;
  const own = {
    name: `model-${turn.random.nextUint32()}`,
    run(step: MigrationStep): Promise<void> {
      if (++runCount === 1) return body(step);
      stop.cancel();
      throw stop.signal.reason;
    },
  };
  // A declaration would take the place of the collection's schema or validator, and of the limits that steps have set.
  const { kind } = turn.setup;
  const isDeclared = !isValidated(turn) && kind.options.capped !== true;
  const collections = isDeclared ? { [turn.setup.name]: kind.options as object } : {};
  const timer = environment.clock.schedule(WAIT_MS, () => stop.cancel());
  try {
    const options = { ttlMs: TTL_MS, signal: stop.signal };
    await migrate(database, { collections, migrations: [...earlier, own] }, options);
  } catch (error) {
    // With a mismatch, another subject has appended its migration first.
    if (error === stop.signal.reason || isKvsError(error, "MIGRATION_MISMATCH")) return;
    return ignoreLoss(isKvsError(error, "MIGRATION_FAILED") ? error.cause : error);
  } finally {
    timer.cancel();
  }
  if (turn.subject.pending === undefined) await turn.readFamily();
}

function isValidated({ setup: { kind } }: Turn): boolean {
  return (kind.schema ?? kind.options.validator) !== undefined;
}
