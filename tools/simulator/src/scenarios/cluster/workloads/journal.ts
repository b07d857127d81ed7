import { pick, type Random } from "@kvs/env/internal";
import {
  type Database,
  type KeyOperation,
  type ReadOptions,
  type Transaction,
} from "@kvs/protocol";
import { type ClusterClient, hadNoEffect } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

/** Each write leaves a key with this prefix and its number, which nobody changes again. */
const RECEIPT = "journal-receipt-";
/** Keys, and documents, that writes replace and remove. */
const SLOT = "journal-slot-";
const DOCUMENT = "journal-document-";
const SLOTS = 6;
const COLLECTION = "journal";
/** A put and a transaction require that their receipt is absent, so a second execution fails, which no client expects. */
const KINDS = ["batch", "batch", "batch", "put", "transaction", "transaction"] as const;
const ABSENT = { ifVersion: 0 } as const;
const PADDINGS = [0, 0, 50, 400, 3000];

/** What a database holds of a journal. */
export interface JournalContents {
  /** The version of each write that has left its receipt, by the write's number. */
  readonly receipts: ReadonlyMap<number, number>;
  /** The value of each slot and document. */
  readonly slots: ReadonlyMap<string, string>;
  /** False if only the keys were read. */
  readonly hasDocuments: boolean;
}

/** One atomic write, as its client knows it. */
export interface JournalWrite {
  /** The new value of each slot and document; `undefined` removes it. */
  readonly changes: ReadonlyMap<string, string | undefined>;
  outcome: "unknown" | "acknowledged" | "refused";
  /** The client is told the version of a put or a batch, but not that of a transaction. */
  version: number | undefined;
  /** When it was acknowledged, on the simulation's clock. */
  acknowledgedNs: number;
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
  /** What each old primary had, when a forced promotion left it behind. */
  readonly #branches: {
    readonly forkTs: number;
    readonly exported: ReadonlyMap<number, number>;
  }[] = [];

  constructor(weight: number) {
    this.weight = weight;
  }

  /** The versions of the committed writes, oldest first, as of the last audit. */
  get versions(): number[] {
    return [...this.#versions.values()].toSorted((one, other) => one - other);
  }

  async step(
    client: Pick<ClusterClient, "database" | "random" | "knobs" | "history">,
  ): Promise<void> {
    const { database, random, knobs, history } = client;
    const number = this.writes.length;
    const kind = pick(random, KINDS);
    const changes =
      kind === "put"
        ? new Map<string, string>()
        : drawChanges(random, number, kind === "batch" ? [SLOT] : [SLOT, DOCUMENT]);
    const write: JournalWrite = {
      changes,
      outcome: "unknown",
      version: undefined,
      acknowledgedNs: Infinity,
    };
    history.operations++;
    this.writes.push(write);
    try {
      if (kind === "put")
        write.version = (await database.kv.put(RECEIPT + number, "", ABSENT)).version;
      else if (kind === "batch")
        write.version = (await database.kv.batch(batchOf(number, write))).version;
      else
        await database.transaction((tx) => apply(tx, number, write), {
          deadlineMs: knobs.timeoutMs,
        });
      write.outcome = "acknowledged";
      write.acknowledgedNs = history.nowNs();
    } catch (error) {
      if (hadNoEffect(error)) write.outcome = "refused";
      throw error;
    }
  }

  async audit({ database }: Pick<ClusterClient, "database">): Promise<string[]> {
    const contents = await database.transaction((tx) => readJournal(tx, tx), { readOnly: true });
    this.#versions = contents.receipts;
    const exported = new Set(this.#branches.flatMap((branch) => [...branch.exported.keys()]));
    const twice = [...exported].find((number) => contents.receipts.has(number));
    if (twice !== undefined) return [`the journal: write ${twice} was executed by both primaries`];
    const lost = this.writes.findIndex(
      ({ outcome }, at) =>
        outcome === "acknowledged" && !contents.receipts.has(at) && !exported.has(at),
    );
    const problem = lost < 0 ? this.inconsistencyOf(contents) : `write ${lost} is lost`;
    return problem === undefined ? [] : [`the journal: ${problem}`];
  }

  /** How some contents differ from the audited history up to a version; `undefined` if they are equal. */
  differenceAt(
    version: number,
    contents: JournalContents,
    versions: ReadonlyMap<number, number> = this.#versions,
  ): string | undefined {
    const expected = new Map([...versions].filter(([, each]) => each <= version));
    for (const number of [...expected.keys(), ...contents.receipts.keys()]) {
      const [wanted, found] = [expected.get(number), contents.receipts.get(number)];
      if (wanted !== found) return `write ${number} has version ${found}, not ${wanted}`;
    }
    return this.inconsistencyOf(contents);
  }

  /** Notes the receipts that were exported from an old primary, with their versions. */
  diverge(forkTs: number, exported: ReadonlyMap<number, number>): void {
    this.#branches.push({ forkTs, exported });
  }

  /** As `differenceAt`, for whichever moment the contents are of, in the audited history or in that of an old primary. */
  differenceFromPrefix(contents: JournalContents): string | undefined {
    const branch = this.#branches.find(({ exported }) =>
      [...exported.keys()].some((number) => contents.receipts.has(number)),
    );
    const shared = [...this.#versions].filter(
      ([, version]) => version <= (branch?.forkTs ?? Infinity),
    );
    const versions = new Map([...shared, ...(branch?.exported ?? [])]);
    return this.differenceAt(Math.max(0, ...contents.receipts.values()), contents, versions);
  }

  /** Checks that the receipts agree with what clients were told, and that the slots are the result of exactly those writes. */
  inconsistencyOf({ receipts, slots, hasDocuments }: JournalContents): string | undefined {
    const expected = new Map<string, string | undefined>();
    for (const [number, version] of [...receipts].toSorted(([, one], [, other]) => one - other)) {
      const write = this.writes[number]!;
      if (write.outcome === "refused") return `write ${number} was refused, and is there`;
      if ((write.version ?? version) !== version) {
        return `write ${number} was answered with version ${write.version}, and has ${version}`;
      }
      for (const [name, value] of write.changes)
        if (hasDocuments || name.startsWith(SLOT)) expected.set(name, value);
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
  const { receipts, slots: keySlots } = await scanJournal(keys, {});
  const slots = new Map(keySlots);
  for await (const { _id, value } of documents.collection<{ value: string }>(COLLECTION).find()) {
    slots.set(_id, value);
  }
  return { receipts, slots, hasDocuments: true };
}

/** Reads the journal's keys with one scan, which sees one moment. */
export async function scanJournal(
  keys: Pick<Transaction, "scan">,
  options: ReadOptions,
): Promise<JournalContents> {
  const receipts = new Map<number, number>();
  const slots = new Map<string, string>();
  for await (const { key, value, version } of keys.scan<string>({
    ...options,
    prefix: "journal-",
  })) {
    const number = receiptOf(key);
    if (number === undefined) slots.set(key, value);
    else receipts.set(number, version);
  }
  return { receipts, slots, hasDocuments: false };
}

/** The number of the write whose receipt a key is. */
export function receiptOf(key: unknown): number | undefined {
  return typeof key === "string" && key.startsWith(RECEIPT)
    ? Number(key.slice(RECEIPT.length))
    : undefined;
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
  const writes = number % 2 === 0 ? tx : tx.atCommit;
  const [now, later] = [tx.collection(COLLECTION), tx.atCommit.collection(COLLECTION)];
  for (const [name, value] of changes) {
    if (name.startsWith(SLOT))
      await (value === undefined ? writes.delete(name) : writes.put(name, value));
    else if (value === undefined) await (writes === tx ? now.delete(name) : later.delete(name));
    else if (writes === tx) await now.update(name, { value }, { upsert: true });
    else later.update(name, { value }, { upsert: true });
  }
  await writes.put(RECEIPT + number, "", ABSENT);
}
