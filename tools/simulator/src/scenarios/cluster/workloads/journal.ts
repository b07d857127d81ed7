import { pick, type Random } from "@kvs/env";
import { type Database, type KeyOperation, type Transaction } from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

/** Each write leaves a key with this prefix and its number, which nobody changes again. */
const RECEIPT = "journal-receipt-";
/** Keys, and documents, that writes replace and remove. */
const SLOT = "journal-slot-";
const DOCUMENT = "journal-document-";
const SLOTS = 6;
const COLLECTION = "journal";
const PADDINGS = [0, 0, 50, 400, 3000];

/** What a database holds of a journal. */
export interface JournalContents {
  /** The version of each write that has left its receipt, by the write's number. */
  readonly receipts: ReadonlyMap<number, number>;
  /** The value of each slot and document. */
  readonly slots: ReadonlyMap<string, string>;
}

/** One atomic write, as its client knows it. */
export interface JournalWrite {
  /** The new value of each slot and document; `undefined` removes it. */
  readonly changes: ReadonlyMap<string, string | undefined>;
  outcome: "unknown" | "acknowledged" | "refused";
  /** The client is told the version of a batch, but not that of a transaction. */
  version: number | undefined;
}

/**
 * Batches and transactions whose clients keep a model of every past moment. Where a client was not told whether or when
 * its write committed, the write's receipt in the live cluster says so.
 */
export class Journal implements Workload {
  readonly weight: number;
  /** A write's number is its place here. */
  readonly writes: JournalWrite[] = [];
  /** The version of each committed write, as of the last audit. */
  #versions: ReadonlyMap<number, number> = new Map();

  constructor(weight: number) {
    this.weight = weight;
  }

  /** The versions of the committed writes, oldest first, as of the last audit. */
  get versions(): number[] {
    return [...this.#versions.values()].toSorted((one, other) => one - other);
  }

  async step({
    database,
    random,
    knobs,
  }: Pick<ClusterClient, "database" | "random" | "knobs">): Promise<void> {
    const number = this.writes.length;
    const isBatch = random.chance(0.7);
    const changes = drawChanges(random, number, isBatch ? [SLOT] : [SLOT, DOCUMENT]);
    const write: JournalWrite = { changes, outcome: "unknown", version: undefined };
    this.writes.push(write);
    try {
      if (isBatch) write.version = (await database.kv.batch(batchOf(number, write))).version;
      else
        await database.transaction((tx) => apply(tx, number, write), {
          deadlineMs: knobs.timeoutMs,
        });
      write.outcome = "acknowledged";
    } catch (error) {
      if (hadNoEffect(error)) write.outcome = "refused";
      throw error;
    }
  }

  async audit({ database }: Pick<ClusterClient, "database">): Promise<string[]> {
    const contents = await database.transaction((tx) => readJournal(tx, tx), { readOnly: true });
    this.#versions = contents.receipts;
    const lost = this.writes.findIndex(
      ({ outcome }, at) => outcome === "acknowledged" && !contents.receipts.has(at),
    );
    const problem = lost < 0 ? this.inconsistencyOf(contents) : `write ${lost} is lost`;
    return problem === undefined ? [] : [`the journal: ${problem}`];
  }

  /** How some contents differ from the audited history up to a version; `undefined` if they are equal. */
  differenceAt(version: number, contents: JournalContents): string | undefined {
    const expected = new Map([...this.#versions].filter(([, each]) => each <= version));
    for (const number of [...expected.keys(), ...contents.receipts.keys()]) {
      const [wanted, found] = [expected.get(number), contents.receipts.get(number)];
      if (wanted !== found) return `write ${number} has version ${found}, not ${wanted}`;
    }
    return this.inconsistencyOf(contents);
  }

  /** Checks that the receipts agree with what clients were told, and that the slots are the result of exactly those writes. */
  inconsistencyOf({ receipts, slots }: JournalContents): string | undefined {
    const expected = new Map<string, string | undefined>();
    for (const [number, version] of [...receipts].toSorted(([, one], [, other]) => one - other)) {
      const write = this.writes[number]!;
      if (write.outcome === "refused") return `write ${number} was refused, and is there`;
      if ((write.version ?? version) !== version) {
        return `write ${number} was answered with version ${write.version}, and has ${version}`;
      }
      for (const [name, value] of write.changes) expected.set(name, value);
    }
    const name = [...expected.keys(), ...slots.keys()].find(
      (each) => expected.get(each) !== slots.get(each),
    );
    if (name === undefined) return undefined;
    return `${name} is ${slots.get(name)?.slice(0, 20)}, not ${expected.get(name)?.slice(0, 20)}`;
  }
}

/** Reads the journal of a database that does not change meanwhile, or within a transaction. */
export async function readJournal(
  keys: Pick<Transaction, "scan">,
  documents: Pick<Database, "collection">,
): Promise<JournalContents> {
  const receipts = new Map<number, number>();
  const slots = new Map<string, string>();
  for await (const { key, value, version } of keys.scan<string>({ prefix: "journal-" })) {
    if (key.startsWith(RECEIPT)) receipts.set(Number(key.slice(RECEIPT.length)), version);
    else slots.set(key, value);
  }
  for await (const { _id, value } of documents.collection<{ value: string }>(COLLECTION).find()) {
    slots.set(_id, value);
  }
  return { receipts, slots };
}

function drawChanges(
  random: Random,
  number: number,
  prefixes: readonly string[],
): JournalWrite["changes"] {
  const changes = new Map<string, string | undefined>();
  for (let left = 1 + random.below(3); left > 0; left--) {
    const value = `write ${number} ${"x".repeat(pick(random, PADDINGS))}`;
    changes.set(
      pick(random, prefixes) + random.below(SLOTS),
      random.chance(0.2) ? undefined : value,
    );
  }
  return changes;
}

function batchOf(number: number, { changes }: JournalWrite): KeyOperation[] {
  const all = [...changes, [RECEIPT + number, ""] as const];
  return all.map(([key, value]) =>
    value === undefined ? { type: "delete", key } : { type: "put", key, value },
  );
}

async function apply(tx: Transaction, number: number, { changes }: JournalWrite): Promise<void> {
  const documents = tx.collection<{ value: string }>(COLLECTION);
  for (const [name, value] of changes) {
    if (name.startsWith(SLOT)) await (value === undefined ? tx.delete(name) : tx.put(name, value));
    else if (value === undefined) await documents.delete(name);
    else await documents.update(name, { value }, { upsert: true });
  }
  await tx.put(RECEIPT + number, "");
}
