import {
  type AnyDocument,
  type DocumentValue,
  compareValues,
  encodeValueKey,
  memberOf,
  toExact,
  toHex,
} from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import {
  type ExistingPolicy,
  type ImportTarget,
  Importer,
  type Tally,
  idPolicyOf,
} from "../src/importer.ts";
import { KnownMembers } from "../src/known-members.ts";
import { type RecordSource, type SourceWishes, readSource } from "../src/record-source.ts";
import { bytesOf, inChunks } from "./chunks.ts";

interface IdQuery {
  readonly filter?: { readonly _id?: Partial<Record<"$gt" | "$gte" | "$lte", string>> };
  readonly sort?: { readonly _id?: number };
  readonly limit?: number;
}

interface ImportOptions extends Partial<SourceWishes> {
  readonly onExisting?: ExistingPolicy;
  readonly name?: string;
  readonly isPipe?: boolean;
}

/** A collection that stores exact documents, and answers the queries by id that an import makes. */
export class MemoryCollection implements ImportTarget {
  readonly options = {};
  readonly #documents = new Map<string, object>();

  constructor(documents: readonly object[] = []) {
    for (const document of documents) this.#set(document);
  }

  /** In the order of their ids. */
  get documents(): object[] {
    return [...this.#documents.values()].toSorted((a, b) => compareValues(idOf(a), idOf(b)));
  }

  /** Imports a file as kvsctl and the console do. */
  async importFile(
    path: string,
    text: string,
    options: ImportOptions = {},
  ): Promise<Tally & { readonly messages: string[] }> {
    const { onExisting = "same", name = path, isPipe = false, ...wishes } = options;
    const known = new KnownMembers();
    const { documents } = this;
    await known.load(async function* (limit) {
      yield* documents.slice(0, limit);
    }, name);
    const file = { path, isRepeatable: !isPipe, open: () => inChunks(bytesOf(text), 4096) };
    const open = (): RecordSource =>
      readSource(file, { ...wishes, storedTypes: known.storedTypes });
    const messages: string[] = [];
    const importer = new Importer({
      collection: this,
      name,
      refusesCopy: options.name === undefined,
      onExisting,
      ids: idPolicyOf(wishes) ?? "as-stored",
      reread: isPipe ? undefined : () => open().records,
      stopsOnError: false,
      onProblem: (problem) => messages.push(problem),
      onLoss: (loss) => messages.push(loss),
      onStored: () => undefined,
    });
    const source = open();
    await importer.run(known.compare(source.records));
    const differences = known.hints(false, onExisting === "replace" ? wishes : undefined);
    return { ...importer.tally, messages: [...messages, ...source.hints(), ...differences] };
  }

  async insertMany(documents: readonly object[]): Promise<void> {
    const keys = documents.map((document) => keyOf(idOf(document)));
    if (new Set(keys).size < keys.length || keys.some((key) => this.#documents.has(key)))
      throw new KvsError("DUPLICATE_ID", "the id is taken", { outcome: "none" });
    for (const document of documents) this.#set(document);
  }

  async put(_id: DocumentValue, document: object): Promise<void> {
    this.#set(document);
  }

  async has(id: DocumentValue): Promise<boolean> {
    return this.#documents.has(keyOf(id));
  }

  async get(id: DocumentValue): Promise<object | undefined> {
    return this.#documents.get(keyOf(id));
  }

  async find(query: object): Promise<object[]> {
    const { filter, sort, limit } = query as IdQuery;
    const range = filter?._id;
    const found = this.documents.filter((document) => {
      const id = idOf(document);
      if (range === undefined) return true;
      const { $gt, $gte = "", $lte } = range;
      return typeof id === "string" && id >= $gte && id > ($gt ?? "") && id <= ($lte ?? id);
    });
    return (sort?._id === -1 ? found.toReversed() : found).slice(0, limit);
  }

  replaceOne(): Promise<never> {
    return Promise.reject(new Error("only points of a time series are replaced by a filter"));
  }

  #set(document: object): void {
    this.#documents.set(keyOf(idOf(document)), toExact(document) as object);
  }
}

function idOf(document: object): DocumentValue {
  return memberOf(document as AnyDocument, "_id")!;
}

function keyOf(id: DocumentValue): string {
  return toHex(encodeValueKey(id));
}
