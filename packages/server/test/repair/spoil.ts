/** Makes the store of a running node wrong, as a bug or a bad disk would. It works on every kind of node. */
import { ByteWriter, encodeUtf8 } from "@kvs/codec/internal";
import { type SimStorage } from "@kvs/sim";
import {
  BatchReader,
  type Entry,
  MUTATION_DELETE,
  type Mutation,
  PAGE_BYTES,
  type Store,
  encodeBatch,
  storePaths,
} from "@kvs/txn/internal";

export type RowFault = "drop" | "add" | "alter";

interface NodeWithStore {
  readonly store: Store;
  readonly statePath: string;
}

/**
 * Spoils the first row whose value contains the text `marker`, with valid checksums. `alter` replaces the first letter of
 * the marker by "#", and `add` copies the row to a neighbouring key. The fault rides on the next batch that the node applies,
 * so that the node's version stays that of the other nodes.
 *
 * @param commit Makes the cluster commit any write to another row.
 * @returns The key of the row that differs, once it does.
 */
export async function spoilRow(
  { store }: NodeWithStore,
  fault: RowFault,
  marker: string,
  commit: () => Promise<unknown>,
): Promise<Uint8Array> {
  const wrong = mutationOf(fault, await findRow(store, marker), marker);
  const { replicated } = store;
  const spoiled = Promise.withResolvers<void>();
  replicated.applyRun = (_batches, from) => from;
  replicated.apply = (batch, timestamp) => {
    for (const method of ["apply", "applyRun"]) Reflect.deleteProperty(replicated, method);
    const applying = replicated.apply(withMutation(batch, wrong), timestamp);
    spoiled.resolve(applying);
    return applying;
  };
  await commit();
  await spoiled.promise;
  return wrong.key;
}

/**
 * Flips a bit on the disk in each page that contains the text `marker`. The store must not be encrypted. A node that has
 * the page in its cache notices nothing until it restarts, or reads its file.
 *
 * @returns The numbers of the pages.
 */
export async function rotPage(
  { store, statePath }: NodeWithStore,
  storage: Pick<SimStorage, "readFile" | "flipBit">,
  marker: string,
): Promise<number[]> {
  // After two checkpoints, the log has no image from which a recovery would restore the page.
  await store.checkpoint();
  await store.checkpoint();
  const { pages: path } = storePaths(statePath);
  const bytes = storage.readFile(path);
  const pages: number[] = [];
  for (let from = 0; from < bytes.length; from += PAGE_BYTES) {
    const at = indexOf(bytes.subarray(from, from + PAGE_BYTES), marker);
    if (at === -1) continue;
    storage.flipBit(path, 8 * (from + at));
    pages.push(from / PAGE_BYTES);
  }
  if (pages.length === 0) throw new Error(`no page contains "${marker}"`);
  return pages;
}

async function findRow(store: Store, marker: string): Promise<Entry> {
  for await (const row of store.scan()) if (indexOf(row.value, marker) !== -1) return row;
  throw new Error(`no row contains "${marker}"`);
}

function mutationOf(fault: RowFault, { key, value }: Entry, marker: string): Mutation {
  if (fault === "drop") return { type: "delete", key };
  // A key of text ends with a terminator, so the byte before that is its last letter.
  if (fault === "add")
    return { type: "put", key: key.with(key.length - 2, key.at(-2)! + 1), value };
  return { type: "put", key, value: value.with(indexOf(value, marker), "#".charCodeAt(0)) };
}

function withMutation(batch: Uint8Array, further: Mutation): Uint8Array {
  const mutations: Mutation[] = [];
  for (const reader = new BatchReader().reset(batch); reader.next();) {
    const row = { tree: reader.tree, key: batch.slice(reader.keyFrom, reader.keyTo) };
    if (reader.type === MUTATION_DELETE) mutations.push({ type: "delete", ...row });
    else
      mutations.push({ type: "put", ...row, value: batch.slice(reader.valueFrom, reader.valueTo) });
  }
  const writer = new ByteWriter();
  encodeBatch(writer, [...mutations, further]);
  return writer.buffer.slice(0, writer.position);
}

function indexOf(bytes: Uint8Array, text: string): number {
  const wanted = encodeUtf8(text);
  return bytes.findIndex((_, at) => wanted.every((byte, offset) => bytes[at + offset] === byte));
}
