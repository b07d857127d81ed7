/**
 * Documents that several processes migrate at once, one revision after the other, while clients update them.
 *
 * 1. Each step appends its name to a list in every document, so each list must have all steps once and in order.
 * 2. A walk replaces whole documents, and yet loses no update of a client.
 * 3. `migrate` returns only when its revision is complete.
 */
import { isKvsError, pick, sleep } from "@kvs/env/internal";
import { type Migration, defineDatabase, migrate, migrationStatus } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster/cluster-client.ts";
import { type Workload } from "../cluster/workload.ts";
import { type Outcome, type Program, contradicts, noteRefusal } from "./program.ts";

const COUNT = 16;
const ITEMS = { schema: { required: ["steps"] }, indexes: [{ key: { updates: 1 } }] } as const;

interface Item {
  readonly _id: number;
  readonly steps: readonly string[];
  readonly updates: readonly number[];
}

export class MigratedDocuments implements Workload {
  readonly weight = 8;
  /** Of the clients' updates, by their numbers. */
  readonly #outcomes: Outcome[] = [];
  /** That of the newest program. It rises when a process has seen it complete. */
  #revision = 2;

  async step({ database, random }: ClusterClient): Promise<void> {
    const number = this.#outcomes.push("unknown") - 1;
    try {
      const { matchedCount } = await database
        .collection("items")
        .updateOne({ _id: random.below(COUNT) }, { $push: { updates: number } });
      this.#outcomes[number] = matchedCount > 0 ? "committed" : "none";
    } catch (error) {
      if (hadNoEffect(error)) this.#outcomes[number] = "none";
      throw error;
    }
  }

  /** Starts the newest program again and again, until that has succeeded after the faults. */
  async migrate(program: Program): Promise<void> {
    const { database, clock, random, notes, ttlMs } = program;
    for (let reached = 0; reached < this.#revision; await sleep(clock, random.below(1500))) {
      const revision = this.#revision;
      const migrations = Array.from({ length: revision }, (_, at) => migrationAt(program, at));
      const app = defineDatabase({ collections: { items: ITEMS }, migrations });
      try {
        const { applied } = await migrate(database, app, { ttlMs });
        notes.probe(applied.length > 0 ? "migration-applied" : "migration-awaited");
        const filter = { steps: stepsOf(revision - 1).at(-1)! };
        const count = await database.with(app).collection("items").count(filter);
        if (count !== COUNT)
          notes.broke("migrate waits for its revision", `${count} documents have ${filter.steps}`);
        reached = revision;
        if (program.isBusy() && revision === this.#revision) this.#revision++;
      } catch (error) {
        const cause = isKvsError(error, "MIGRATION_FAILED") ? error.cause : error;
        noteRefusal(program, cause, "migration-lost");
      }
    }
  }

  async audit({ database }: ClusterClient): Promise<string[]> {
    const items = await database.collection<Item, number>("items").find().toArray();
    const { state, revision } = await migrationStatus(database);
    const wanted = Array.from({ length: revision - 1 }, (_, at) => stepsOf(at + 1)).join();
    const problems = items
      .filter(({ steps }) => steps.join() !== wanted)
      .map(({ _id, steps }) => `item ${_id} was migrated by ${steps.join()}, not by ${wanted}`);
    if (state !== "done" || revision !== this.#revision || items.length !== COUNT)
      problems.push(`revision ${revision} of ${this.#revision} is ${state}: ${items.length} items`);
    const stored = new Set(items.flatMap(({ updates }) => updates));
    for (const [number, outcome] of this.#outcomes.entries()) {
      if (contradicts(outcome, stored.has(number)))
        problems.push(`the items contradict the outcome ${outcome} of update ${number}`);
    }
    return problems;
  }
}

function stepsOf(at: number): [transaction: string, walk: string] {
  return [`transaction ${at}`, `walk ${at}`];
}

/** The first migration inserts the documents. */
function migrationAt(program: Program, at: number): Migration {
  if (at === 0) {
    const items = Array.from({ length: COUNT }, (_, _id) => ({ _id, steps: [], updates: [] }));
    return {
      name: "insert",
      run: (step) =>
        step.transaction((tx) => tx.collection<Item, number>("items").insertMany(items)),
    };
  }
  const [transaction, walk] = stepsOf(at);
  return {
    name: `change ${at}`,
    async run(step) {
      await step.transaction((tx) =>
        tx.collection("items").updateMany({}, { $push: { steps: transaction } }),
      );
      let isFirst = true;
      const change = (item: Item): Item => {
        if (isFirst && item._id > 0) program.notes.probe("walk-resumed");
        isFirst = false;
        program.mayFail();
        return { ...item, steps: [...item.steps, walk] };
      };
      await step.walk("items", change, { batchSize: pick(program.random, [2, 5]) });
    },
  };
}
