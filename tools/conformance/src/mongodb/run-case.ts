import { deepStrictEqual } from "node:assert";
import { inspect } from "node:util";
import { type DocumentValue, Timestamp, entriesOf, isDocument, toExact } from "@kvs/codec/internal";
import { type Database } from "@kvs/protocol";
import { Driver, type Failure } from "./driver.ts";
import { type GoldenCase } from "./golden-case.ts";

/**
 * Runs a case on collections of its own, whose names begin with `prefix`.
 *
 * @throws If an answer differs from MongoDB's in a value, a type or the order of members. Of an error, its number and the
 *   results of a list of writes count, and the index that it names.
 */
export async function runGoldenCase(
  golden: GoldenCase,
  database: Database,
  prefix: string,
): Promise<void> {
  for (const [name, documents] of Object.entries(golden.setup ?? {})) {
    if (documents.length === 0) await database.createCollection(prefix + name);
    else await database.collection(prefix + name).insertMany(documents);
  }
  for (const { on, key, options } of golden.indexes ?? []) {
    await database.collection(prefix + on).createIndex(key as never, options);
  }
  const driver = new Driver(database, prefix);
  const [ours, theirs] = [new Notation(golden), new Notation(golden)];
  try {
    for (const [at, step] of golden.steps.entries()) {
      // Commands belong to MongoDB's protocol. Those that remain in the cases change nothing.
      if (step.do === "command") continue;
      const [answer, expected] = comparable(await driver.answer(step), golden.expect[at]);
      const place = `step ${at + 1}, ${step.do}`;
      deepStrictEqual(
        { [place]: ours.of(answer, step.anyOrder) },
        { [place]: theirs.of(expected, step.anyOrder) },
      );
    }
  } finally {
    await driver.close();
  }
  for (const [name, expected] of Object.entries(golden.after ?? {})) {
    const documents = await database
      .collection(prefix + name)
      .find({}, { exact: true })
      .toArray();
    deepStrictEqual({ [name]: ours.of(documents, true) }, { [name]: theirs.of(expected, true) });
  }
}

/** Numbers from 10,000 on name places in MongoDB's source and change with its version, except these. */
const NAMED_CODES: ReadonlySet<unknown> = new Set([10_334, 11_000]);

/** What is compared of two answers. Where they differ, ours keeps its message. */
function comparable(answer: unknown, expected: unknown): [unknown, unknown] {
  const [ours, theirs] = [failureIn(answer), failureIn(expected)];
  if (ours === undefined || theirs === undefined) return [answer, expected];
  const isAnyCode = Number(theirs.code) >= 10_000 && !NAMED_CODES.has(theirs.code);
  const index = /index: (\S+)$/.exec(theirs.message ?? "")?.[1]?.replace(/^_id_$/, "_id") ?? "";
  const fits = (isAnyCode || ours.code === theirs.code) && ours.message.includes(index);
  return [
    { ...(!fits && ours), writeErrors: ours.writeErrors, result: ours.result },
    { ...(!fits && theirs), writeErrors: theirs.writeErrors, result: theirs.result },
  ];
}

function failureIn(answer: unknown): Failure | undefined {
  const error = (answer as { error?: unknown } | null)?.error;
  return typeof error === "object" && error !== null && "code" in error
    ? (error as Failure)
    : undefined;
}

const GENERATED_ID = /^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[\da-f]{4}-[\da-f]{12}$/;
/** A time this close to the present was taken from the clock. */
const RECENT_MS = 3_600_000;

/** Writes values as texts that show their types, and that are the same in every run. */
class Notation {
  readonly #isAnyMemberOrder: boolean;
  /** Generated ids, numbered in the order in which they appear. */
  readonly #ids = new Map<string, number>();

  constructor(golden: GoldenCase) {
    this.#isAnyMemberOrder = golden.anyMemberOrder === true;
  }

  /** One text for each element of an array, else one text. */
  of(value: unknown, isAnyOrder = false): string[] {
    const exact = toExact(value);
    const texts = Array.isArray(exact)
      ? exact.map((each) => `- ${this.#text(each)}`)
      : [this.#text(exact)];
    if (isAnyOrder) texts.sort((left, right) => withoutIds(left).localeCompare(withoutIds(right)));
    return texts.map((text) =>
      text.replaceAll(/<id (.*?)>/g, (_, id: string) => `<id ${this.#numberOf(id)}>`),
    );
  }

  #numberOf(id: string): number {
    if (!this.#ids.has(id)) this.#ids.set(id, this.#ids.size + 1);
    return this.#ids.get(id)!;
  }

  #text(value: DocumentValue): string {
    if (Array.isArray(value)) return `[${value.map((each) => this.#text(each)).join(", ")}]`;
    if (!isDocument(value)) return leafText(value);
    const entries = entriesOf(value);
    const generated = entries[0]?.[0] === "$generated" ? (entries[0][1] as string) : undefined;
    if (generated !== undefined)
      return generated.startsWith("objectId") ? `<id ${generated}>` : `<${generated}>`;
    const members = entries.map(([name, member]) => `${name}: ${this.#text(member)}`);
    return `{${(this.#isAnyMemberOrder ? members.toSorted() : members).join(", ")}}`;
  }
}

/** Where MongoDB generates an ObjectId, KVS generates a UUID as text. */
function leafText(value: DocumentValue): string {
  if (typeof value === "string" && GENERATED_ID.test(value)) return `<id ${value}>`;
  if (value instanceof Date && Math.abs(value.getTime() - Date.now()) < RECENT_MS) return "<date>";
  if (value instanceof Timestamp && Math.abs(value.t * 1000 - Date.now()) < RECENT_MS)
    return "<timestamp>";
  return inspect(value, { breakLength: Infinity, maxArrayLength: null, maxStringLength: null });
}

function withoutIds(text: string): string {
  return text.replaceAll(/<id .*?>/g, "<id>");
}
