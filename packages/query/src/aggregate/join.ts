import { ByteSlabs, type DocumentValue, MemberNames, bsonTypeOf } from "@kvs/codec";
import { QueryExecution } from "../database/query-execution.ts";
import { type DocumentPath, compilePath, parsePath } from "../document-path.ts";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { type StageCall, type Stream, keyBytes, keyOf, mapped, planWithin } from "./stage.ts";

/** What the table takes for a document beside its bytes, and for one more position under a key. */
const DOCUMENT_BYTES = 200;
const POSITION_BYTES = 16;

/**
 * Finds the documents of a collection by values of one field, as `$eq` would, in the cheapest of three ways:
 *
 * 1. `index`: a query for each call, if the field is `_id` or begins an index.
 * 2. `hash`: the collection is read once, into a table that stays until the pipeline ends.
 * 3. `scan`: the collection is read for each call, if that table has no room.
 */
export class Join {
  readonly #call: StageCall;
  readonly #collection: string;
  readonly #path: DocumentPath;
  readonly #documents: StoredDocument[] = [];
  /** Places in `#documents`, ascending. */
  readonly #positions = new Map<string | number, number[]>();
  #method: "index" | "hash" | "scan" | undefined;

  constructor(call: StageCall, collection: string, path: readonly string[]) {
    call.run.source(collection);
    this.#call = call;
    this.#collection = collection;
    this.#path = parsePath(path.join("."), call.at);
  }

  /** The documents that have one of the values, each once. `null` also finds those without the field. */
  async *matching(values: readonly DocumentValue[]): Stream {
    const { run, within, report } = this.#call;
    report.method = this.#method ??= await this.#choose();
    if (this.#method !== "hash") {
      yield* this.query(this.#filterFor(values));
      return;
    }
    const positions = new Set<number>();
    for (const value of values) {
      for (const position of this.#positions.get(keyOf(value, within.collation)) ?? [])
        positions.add(position);
      await run.wait();
    }
    const ascending = values.length > 1 ? Uint32Array.from(positions).toSorted() : positions;
    yield* mapped([ascending], run, (position) => this.#documents[position]);
  }

  query(filter: object): Stream {
    const { run, within } = this.#call;
    return new QueryExecution(
      planWithin(within, { filter }),
      run.source(this.#collection),
      false,
    ).found();
  }

  /** `$in` would take a regular expression as a pattern, and an object with `$` as an operator. */
  #filterFor(values: readonly DocumentValue[]): object {
    const isSpecial = (value: DocumentValue): boolean =>
      values.length === 1 || bsonTypeOf(value) === "regex" || bsonTypeOf(value) === "object";
    const tests: object[] = values.filter(isSpecial).map(($eq) => ({ $eq }));
    if (tests.length < values.length)
      tests.push({ $in: values.filter((value) => !isSpecial(value)) });
    const filters = tests.map((test) => new Map([[this.#path.text, test]]));
    return filters.length === 1 ? filters[0]! : { $or: filters };
  }

  async #choose(): Promise<"index" | "hash" | "scan"> {
    const { run, within } = this.#call;
    const { text } = this.#path;
    const view = await run.source(this.#collection).open();
    const indexes = view === undefined ? [] : (await view.catalog()).visible;
    const isIndexed = indexes.some(
      ({ fields, partial, collation }) =>
        fields[0]!.path.text === text &&
        partial === undefined &&
        collation?.id === within.collation?.id,
    );
    if (isIndexed || (text === "_id" && within.collation === undefined)) return "index";
    return (await this.#fill()) ? "hash" : "scan";
  }

  /** @returns Whether the table had room. */
  async #fill(): Promise<boolean> {
    const { run, within, at } = this.#call;
    const [memory, slabs] = [run.memory.reserve(at), new ByteSlabs()];
    const names = new MemberNames(new Set(this.#path.names.slice(0, 1)));
    // The search ends at the first value that has no room.
    const enter = compilePath(this.#path, (value = null) => {
      const key = keyOf(value, within.collation);
      const positions = this.#positions.get(key);
      if (positions === undefined) this.#positions.set(key, [this.#documents.length]);
      else positions.push(this.#documents.length);
      return !memory.tryAdd(positions === undefined ? 2 * keyBytes(key) : POSITION_BYTES);
    });
    for await (const documents of this.query({})) {
      for (const { id, data } of documents) {
        const isFull =
          !memory.tryAdd(DOCUMENT_BYTES + (id?.length ?? 0) + data.length) ||
          (await run.read({ id, data }, names, enter));
        if (isFull) {
          this.#documents.length = 0;
          this.#positions.clear();
          memory.release();
          return false;
        }
        this.#documents.push({ id, data: slabs.copy(data, 0, data.length) });
        await run.wait();
      }
    }
    return true;
  }
}
