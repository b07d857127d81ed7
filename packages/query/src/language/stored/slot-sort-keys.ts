import { type AnyDocument, DocumentBuilder, type DocumentValue } from "@kvs/codec/internal";
import { collate } from "../collation/collation.ts";
import { type Evaluation } from "../expression/evaluation.ts";
import { sizeOf } from "../sort/external-sorter.ts";
import { type SortKey, sortKeyOf } from "../sort/sort-key.ts";
import { type SortSpec } from "../sort/sort-spec.ts";
import { MISSING, isArrayToken } from "./encoded-values.ts";
import { Slot } from "./slots.ts";

/** Gives what `sortKeyOf` gives, for the document that its slots show. */
export class SlotSortKeys {
  readonly slots: readonly Slot[];
  readonly #sort: SortSpec;
  /** A slot for each field of the sort, and one for each top-level member that they begin with. */
  readonly #fields: readonly Slot[];
  readonly #members: readonly Slot[];

  constructor(sort: SortSpec) {
    const names = new Set(sort.map(({ path }) => path.names[0]!));
    this.#sort = sort;
    this.#fields = sort.map(({ path }) => new Slot(path.names));
    this.#members = Array.from(names, (name) => new Slot([name]));
    this.slots = [...this.#fields, ...this.#members];
  }

  /** @throws {KvsError} What `sortKeyOf` and `Slot.value` throw. */
  read(run: Evaluation): SortKey {
    const key: DocumentValue[] = [];
    for (const slot of this.#fields) {
      if (slot.at !== MISSING && isArrayToken(slot.bytes[slot.at]!))
        return sortKeyOf(this.#decoded(run), this.#sort);
      const value = slot.value(run) ?? null;
      const { collation } = this.#sort[key.length]!;
      // A collation key takes much longer than decoding its string.
      if (collation !== undefined) run.spend(sizeOf(value));
      key.push(collate(value, collation));
    }
    return key;
  }

  /** Fields that meet the same array take their values from the same element, so they need a document. */
  #decoded(run: Evaluation): AnyDocument {
    const builder = new DocumentBuilder();
    for (const slot of this.#members) {
      const value = slot.value(run);
      if (value !== undefined) builder.add(slot.path[0]!, value);
    }
    if (this.#sort[0]!.collation !== undefined) run.spend(sizeOf(builder.document));
    return builder.document;
  }
}
