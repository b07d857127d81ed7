import { type MemberNames, isShortDocument } from "@kvs/codec/internal";
import { type Soon, groupOfOwner } from "@kvs/env/internal";
import type { Mutation, SecondaryWrites } from "@kvs/txn";
import type { RowAccess } from "../../rows/row-access.ts";
import { SPACE_BYTES, storedDocument } from "../../rows/rows.ts";
import type { DocumentChange } from "../../rows/write-parts.ts";
import { haveSameMembers, namesOf, withIndexedMembers } from "../indexed-members.ts";
import type { Backlogs } from "./backlog.ts";
import type { PackedIndex } from "./packed-view.ts";
import { type Amount, decodedNames, encodeIdKeys } from "./pending-rows.ts";

/** Of one pending row. The packer takes whole rows where it can. */
const ROW_IDS_MAX = 256;
/** Documents between two looks at the clock. */
const SLICE_DOCUMENTS = 32;

/** What one write adds to the packed indexes of its collection: rule 1 of packing.ts. Nothing is read or analyzed. */
export class PendingWrites implements SecondaryWrites {
  readonly keys: Uint8Array[];
  readonly #rows: RowAccess;
  readonly #backlogs: Backlogs;
  readonly #others: SecondaryWrites | undefined;
  readonly #mutations: Mutation[] = [];

  /** @param others The entries of the collection's other indexes. */
  constructor(rows: RowAccess, backlogs: Backlogs, others: SecondaryWrites | undefined) {
    this.#rows = rows;
    this.#backlogs = backlogs;
    this.#others = others;
    this.keys = others === undefined ? [] : [...others.keys];
  }

  /**
   * Lists the documents whose members in the index change, once the index has room for them.
   *
   * @throws {KvsError} `INDEX_BAD_DOCUMENT`, `MEMORY_LIMIT`; as `Backlog.untilRoom`.
   */
  async list(index: PackedIndex, changes: readonly DocumentChange[]): Promise<void> {
    const { budget } = this.#rows;
    const [compared, decoded] = [namesOf([index]), decodedNames(index)];
    let rowKeys: Uint8Array[] = [];
    let bytes = 0;
    let hasPuts = false;
    const listed = { documents: 0, bytes: 0 };
    for (const [at, change] of changes.entries()) {
      if (at % SLICE_DOCUMENTS === SLICE_DOCUMENTS - 1) await budget.wait();
      if (change.type === "put") {
        if (change.before !== undefined && (await this.#keepsMembers(change, compared))) continue;
        const validating = this.#validate(index, change, decoded);
        if (validating !== undefined) await validating;
        bytes += change.value.length;
        listed.bytes += change.value.length;
        hasPuts = true;
      }
      listed.documents++;
      if (rowKeys.push(change.key) < ROW_IDS_MAX && bytes < index.packed.slice.bytes) continue;
      this.#addRow(index, rowKeys, bytes);
      [rowKeys, bytes] = [[], 0];
    }
    this.#addRow(index, rowKeys, bytes);
    if (listed.documents > 0) await this.#untilRoom(index, listed, !hasPuts);
  }

  #untilRoom(index: PackedIndex, listed: Amount, onlyDeletes: boolean): Promise<void> | undefined {
    const backlog = this.#backlogs.of(index.space);
    const writer = this.#rows.type === "transaction" ? this.#rows.writer : undefined;
    if (writer !== undefined && groupOfOwner(writer.shareOwner) !== undefined)
      return backlog?.admitSubject(writer, listed, onlyDeletes);
    return backlog?.untilRoom(onlyDeletes);
  }

  async mutations(): Promise<readonly Mutation[]> {
    if (this.#others === undefined) return this.#mutations;
    return this.#mutations.concat(await this.#others.mutations());
  }

  #keepsMembers(
    { key, before, value }: DocumentChange & { readonly type: "put" },
    names: MemberNames | "all",
  ): Promise<boolean> {
    const [was, is] = [storedDocument(key, before!), storedDocument(key, value)];
    return haveSameMembers(was.data, is.data, names, this.#rows.budget);
  }

  /** A long document is decoded even if the kind refuses none, so that the packer never meets one that has no room in memory. */
  #validate(
    { packed, partial }: PackedIndex,
    { key, value }: DocumentChange & { readonly type: "put" },
    names: MemberNames | "all",
  ): Soon<void> {
    const { budget: turns, sortSpace } = this.#rows;
    const acceptsShort = packed.validate === undefined || packed.acceptsShort === true;
    if (acceptsShort && isShortDocument(value.length, turns)) return undefined;
    const stored = storedDocument(key, value);
    return withIndexedMembers(stored, names, { turns, decoding: sortSpace.decoding }, (members) => {
      if (partial?.matches(members) !== false) packed.validate?.(members, stored);
    });
  }

  #addRow({ space }: PackedIndex, rowKeys: readonly Uint8Array[], bytes: number): void {
    if (rowKeys.length === 0) return;
    const key = this.#backlogs.newKey(space, { documents: rowKeys.length, bytes });
    this.keys.push(key);
    this.#mutations.push({ type: "put", key, value: encodeIdKeys(rowKeys, SPACE_BYTES) });
  }
}
