import { ByteSlabs, type DocumentValue, MemberNames } from "@kvs/codec";
import { compilePath, parsePath } from "../../language/document-path.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { keyBytes, keyOf } from "../../language/map-key.ts";
import { type Stream, type PipelineContext } from "./stage.ts";

/**
 * The memory that the table needs for each document beside its bytes, and for each further position under a known key.
 */
const DOCUMENT_BYTES = 200;
const POSITION_BYTES = 16;

/** A condition of a join: a document must have one of these values at this path, in the sense of the filter `$eq`. */
export interface JoinKey {
  readonly path: string;
  readonly values: readonly DocumentValue[];
}

/**
 * The table of a hash join: all documents of a collection in memory, with a hash index on each of a few paths. It is
 * kept until the pipeline ends.
 */
export class JoinTable {
  readonly #within: PipelineContext;
  readonly #documents: StoredDocument[] = [];
  /** For each path and value, the ascending positions in `#documents` of the documents that have that value. */
  readonly #positions: ReadonlyMap<string, Map<string | number, number[]>>;

  constructor(within: PipelineContext, paths: readonly string[]) {
    this.#within = within;
    this.#positions = new Map(paths.map((path) => [path, new Map()]));
  }

  /** @returns Whether there was room for all documents. Otherwise the table is of no use, and holds no memory. */
  async fill(all: Stream, at: string): Promise<boolean> {
    const { run, collation } = this.#within;
    const [memory, slabs] = [run.memory.reserve(at), new ByteSlabs()];
    const paths = [...this.#positions.keys()].map((path) => parsePath(path, at));
    const names = new MemberNames(new Set(paths.map((path) => path.names[0]!)));
    // Each search indexes a document's values at one path. It stops and returns true at the first value for which there
    // is no memory.
    const searches = paths.map((path) => {
      const byValue = this.#positions.get(path.text)!;
      return compilePath(path, (value = null) => {
        const key = keyOf(value, collation);
        const isKnown = byValue.get(key)?.push(this.#documents.length) !== undefined;
        if (!isKnown) byValue.set(key, [this.#documents.length]);
        return !memory.tryAdd(isKnown ? POSITION_BYTES : 2 * keyBytes(key));
      });
    });
    for await (const documents of all) {
      for (const { id, data } of documents) {
        const isFull =
          !memory.tryAdd(DOCUMENT_BYTES + (id?.length ?? 0) + data.length) ||
          (await run.read({ id, data }, names, (root) => searches.some((enter) => enter(root))));
        if (isFull) {
          memory.release();
          return false;
        }
        this.#documents.push({ id, data: slabs.copy(data, 0, data.length) });
        await run.wait();
      }
    }
    return true;
  }

  /**
   * The documents that have a value of the most selective key, each once and in the order of their ids.
   * `null` also finds those without the field.
   *
   * @returns `undefined` if every key finds more than `most` documents.
   */
  async candidates(keys: readonly JoinKey[], most: number): Promise<StoredDocument[] | undefined> {
    const { run, collation } = this.#within;
    let fewest: (readonly number[])[] | undefined;
    let least = most;
    for (const { path, values } of keys) {
      const byValue = this.#positions.get(path);
      if (byValue === undefined) continue;
      const lists = new Set<readonly number[]>();
      for (const value of values) {
        lists.add(byValue.get(keyOf(value, collation)) ?? NONE);
        await run.wait();
      }
      const count = [...lists].reduce((sum, { length }) => sum + length, 0);
      if (count <= least) [fewest, least] = [[...lists], count];
    }
    if (fewest === undefined) return undefined;
    const positions = Uint32Array.from(new Set(fewest.flat())).toSorted();
    return Array.from(positions, (position) => this.#documents[position]!);
  }
}

const NONE: readonly number[] = [];
