import { type MemberNames, type Turns } from "@kvs/codec";
import { type Soon, andThen } from "@kvs/env/internal";
import type { Mutation } from "@kvs/txn";
import { keyOfRow, rowKey, rowRange } from "../../rows/rows.ts";
import { behindKey } from "../../plans/range-reader.ts";
import type { PackedIndex } from "./packed-view.ts";
import type { CheckResult, HeldDocument, PackedDocument, PackedRows } from "./packing.ts";
import {
  type Amount,
  type DocumentRow,
  type ReadRows,
  amountOf,
  decodeIdKeys,
  decodedNames,
  encodeIdKeys,
  generationOf,
  heldDocument,
  nameOfKey,
  packedRows,
  pendingRange,
  stateKey,
} from "./pending-rows.ts";

/** So many small documents are read between two looks at the clock. */
const SLICE_DOCUMENTS = 32;
const SMALL_BYTES = 2048;

type SizedDocument = PackedDocument & { readonly bytes: number };

/** Documents for `Packing.pack`, and what is committed with its writes. */
export interface Slice {
  readonly documents: readonly PackedDocument[];
  readonly mutations: readonly Mutation[];
}

export interface PendingSlice extends Slice {
  /** What stays pending. */
  readonly rest: Amount;
}

/** A packed index and its collection as of one moment, for the packer and for checks. */
export class PackedSnapshot {
  readonly #rows: ReadRows;
  readonly #space: number;
  readonly #index: PackedIndex;
  readonly #turns: Turns;
  readonly #names: MemberNames | "all";

  /** @param space That of the collection. */
  constructor(rows: ReadRows, space: number, index: PackedIndex, turns: Turns) {
    this.#rows = rows;
    this.#space = space;
    this.#index = index;
    this.#turns = turns;
    this.#names = decodedNames(index);
  }

  async packedRows(): Promise<PackedRows> {
    const { space } = this.#index;
    return packedRows(this.#rows, space, generationOf(await this.#rows.read(stateKey(space))));
  }

  /** Answers at once for a short document whose page is cached: promises would cost the packer more than the read. */
  documentOf(idKey: Uint8Array): Soon<SizedDocument> {
    const key = rowKey(this.#space, idKey);
    return andThen(this.#rows.read(key), (row) =>
      andThen(row && this.#held({ key, value: row.value, idKey }), (held) => ({
        idKey,
        members: held?.members,
        stored: held?.stored,
        bytes: row?.value.length ?? 0,
      })),
    );
  }

  /** The documents of the oldest pending rows, and the deletion of these rows. A row that does not fit keeps its other ids. */
  async pendingSlice(limit: Amount): Promise<PendingSlice> {
    const documents = new Map<string, PackedDocument>();
    const mutations: Mutation[] = [];
    const rest = { documents: 0, bytes: 0 };
    let bytes = 0;
    // Rows count too: one document that is written again and again has many.
    const hasRoom = (): boolean =>
      Math.max(documents.size, mutations.length) < limit.documents && bytes < limit.bytes;
    const take = async (key: Uint8Array, idKeys: readonly Uint8Array[]): Promise<boolean> => {
      let count = 0;
      for (; count < idKeys.length && hasRoom(); count++) {
        const name = nameOfKey(idKeys[count]!);
        if (documents.has(name)) continue;
        const reading = this.documentOf(idKeys[count]!);
        const document = reading instanceof Promise ? await reading : reading;
        documents.set(name, document);
        bytes += document.bytes;
        if (count % SLICE_DOCUMENTS === 0 || document.bytes > SMALL_BYTES) await this.#turns.wait();
      }
      const others = idKeys.slice(count);
      mutations.push(
        others.length === 0
          ? { type: "delete", key }
          : { type: "put", key, value: encodeIdKeys(others) },
      );
      return others.length === 0;
    };
    for await (const batch of this.#rows.scan(pendingRange(this.#index.space))) {
      for (let at = 0; at < batch.count; at++) {
        const key = batch.key(at);
        if (hasRoom() && (await take(key, decodeIdKeys(batch.value(at))))) continue;
        const amount = amountOf(key);
        rest.documents += amount.documents;
        rest.bytes += amount.bytes;
      }
      await this.#turns.wait();
    }
    const names = [...documents.keys()].toSorted();
    return { documents: names.map((name) => documents.get(name)!), mutations, rest };
  }

  /**
   * The next documents of a build.
   *
   * @param after The id key of the last document that the build has done.
   * @returns With the id key of the last row that was read, if there was one, and whether more may follow.
   * @throws {KvsError} `INDEX_BAD_DOCUMENT`.
   */
  async buildSlice(
    after: Uint8Array | undefined,
    limit: Amount,
  ): Promise<{ documents: HeldDocument[]; last: Uint8Array | undefined; isFull: boolean }> {
    const range = rowRange(this.#space, undefined, undefined);
    const gte = after === undefined ? range.gte : behindKey(rowKey(this.#space, after));
    const documents: HeldDocument[] = [];
    let [count, bytes] = [0, 0];
    let last: Uint8Array | undefined;
    for await (const batch of this.#rows.scan({ gte, lt: range.lt, limit: limit.documents })) {
      for (let at = 0; at < batch.count; at++) {
        const row = { key: batch.key(at), value: batch.value(at) };
        const held = await this.#held(row);
        if (held !== undefined) {
          this.#index.packed.validate?.(held.members, held.stored);
          documents.push(held);
        }
        last = keyOfRow(row.key);
        bytes += row.value.length;
        if (++count === limit.documents || bytes >= limit.bytes)
          return { documents, last, isFull: true };
        await this.#turns.wait();
      }
    }
    return { documents, last, isFull: false };
  }

  /** Has the kind compare its rows with the documents that are not pending. */
  async check(): Promise<CheckResult> {
    const pending = new Set<string>();
    for await (const batch of this.#rows.scan(pendingRange(this.#index.space))) {
      for (let at = 0; at < batch.count; at++)
        for (const idKey of decodeIdKeys(batch.value(at))) pending.add(nameOfKey(idKey));
      await this.#turns.wait();
    }
    const isPending = (idKey: Uint8Array): boolean => pending.has(nameOfKey(idKey));
    return this.#index.packed.check({
      rows: await this.packedRows(),
      turns: this.#turns,
      documents: () => this.#documentsExcept(isPending),
      isPending,
    });
  }

  async *#documentsExcept(
    isLeftOut: (idKey: Uint8Array) => boolean,
  ): AsyncGenerator<readonly HeldDocument[], void, undefined> {
    for await (const batch of this.#rows.scan(rowRange(this.#space, undefined, undefined))) {
      const documents: HeldDocument[] = [];
      for (let at = 0; at < batch.count; at++) {
        const key = batch.key(at);
        if (isLeftOut(keyOfRow(key))) continue;
        const held = await this.#held({ key, value: batch.value(at) });
        if (held !== undefined) documents.push(held);
        await this.#turns.wait();
      }
      yield documents;
    }
  }

  #held(row: DocumentRow): ReturnType<typeof heldDocument> {
    return heldDocument(this.#index, this.#names, row, this.#turns);
  }
}
