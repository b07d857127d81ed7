import { type Random, pick } from "@kvs/env/internal";
import { type Transaction } from "@kvs/protocol";
import { type MicroOperation } from "@kvs/sim";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

const COLLECTION = "field-lists";
const FIELDS = ["a", "b", "c"];
/** Documents in use at a time. Write skew needs two, because the writers of one take turns. */
const DOCUMENTS = 2;
/** They are left for new ones after so many appends. */
const APPENDS_PER_GROUP = 60;

/** One list. */
interface Place {
  readonly _id: number;
  readonly field: string;
}

interface Step extends Place {
  /** Absent for a read. */
  readonly appended?: number;
}

/**
 * As `Lists`, where each list is a field of a shared document, and is read by a projection. The history has a key for each
 * field, so its checker finds a cycle if validation by fields lets a transaction commit whose field has changed.
 */
export class FieldLists implements Workload {
  readonly weight = 30;
  #appends = 0;
  #hasIndex = false;

  async step(client: ClusterClient): Promise<void> {
    const { random, history, database } = client;
    if (!this.#hasIndex) {
      await database.collection<object>(COLLECTION).createIndex("number");
      this.#hasIndex = true;
    }
    const draw = (): Place => ({
      _id: this.#firstId + random.below(DOCUMENTS),
      field: pick(random, FIELDS),
    });
    const steps: Step[] = Array.from({ length: random.below(4) }, draw);
    this.#appends++;
    steps.splice(random.below(steps.length + 1), 0, { ...draw(), appended: history.newValue() });
    await transact(client, steps);
    client.notes.probe("field-appended");
  }

  async audit(client: ClusterClient): Promise<string[]> {
    for (let _id = 0; _id < this.#firstId + DOCUMENTS; _id++)
      await transact(
        client,
        FIELDS.map((field) => ({ _id, field })),
      );
    return [];
  }

  get #firstId(): number {
    return DOCUMENTS * Math.floor(this.#appends / APPENDS_PER_GROUP);
  }
}

function transact(client: ClusterClient, steps: readonly Step[]): Promise<void> {
  const asked = steps.map((step) => operationOf(step, null));
  const readOnly = steps.every(({ appended }) => appended === undefined);
  return client.transact(asked, (tx) => perform(client, tx, steps), { readOnly });
}

async function perform(
  client: ClusterClient,
  tx: Transaction,
  steps: readonly Step[],
): Promise<MicroOperation[]> {
  const lists = tx.collection<Record<string, unknown>>(COLLECTION);
  const answers: MicroOperation[] = [];
  for (const step of steps) {
    const { _id, field, appended } = step;
    const [found] = await lists.find(drawQuery(client.random, step)).toArray();
    const list = (found?.[field] ?? []) as number[];
    await client.pause();
    if (appended !== undefined) {
      const $set = { number: _id, unindexed: _id, [field]: [...list, appended] };
      await lists.updateOne({ _id }, { $set }, { upsert: true });
    }
    answers.push(operationOf(step, list));
  }
  return answers;
}

/** One of the ways to read a list, and no other. */
function drawQuery(random: Random, { _id, field }: Place): object {
  const filters = [
    { _id: { $in: [_id, -1] } },
    { _id: { $gte: _id, $lt: _id + 1 } },
    { number: _id },
    { unindexed: _id },
  ];
  const others = FIELDS.filter((name) => name !== field).map((name) => [name, 0]);
  return {
    filter: random.chance(0.5) ? { _id } : pick(random, filters),
    projection: pick<object>(random, [
      { [field]: 1 },
      { [field]: `$${field}` },
      Object.fromEntries(others),
    ]),
  };
}

function operationOf({ _id, field, appended }: Step, list: number[] | null): MicroOperation {
  const key = `list-of-field-${_id}-${field}`;
  return appended === undefined ? ["r", key, list] : ["append", key, appended];
}
