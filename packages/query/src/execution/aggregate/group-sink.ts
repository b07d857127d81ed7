/**
 * Adds documents to their groups while the query reads them, for as long as the groups have memory.
 *
 * On slots, the group is found by the encoded bytes of the fields that `_id` reads. The `_id` is
 * evaluated, and collated, only for bytes that are new. That is right because an expression in a
 * sink depends on nothing else: `$rand` fails there.
 */
import { type AnyDocument } from "@kvs/codec";
import {
  type Evaluation,
  type Evaluator,
  type Value,
} from "../../language/expression/evaluation.ts";
import { sizeOf } from "../../language/sort/external-sorter.ts";
import { type DocumentSink, type SlotSink } from "../../language/stored/document-sink.ts";
import { EncodedKeys } from "../../language/stored/encoded-keys.ts";
import { type Paths } from "../../language/stored/path-reader.ts";
import { Slot } from "../../language/stored/slots.ts";
import { addInputs } from "./accumulator-columns.ts";
import type { GroupTable, Grouping } from "./group.ts";

/**
 * The cache stops growing beyond so many keys for each group, and so many more. Keys that hardly
 * ever recur, such as the times of a group by month, are not worth their memory.
 */
const KEYS_PER_GROUP = 4;
const SPARE_KEYS = 1024;
const UNKNOWN = -1;

/** Returns `undefined` if the stage reads whole documents. */
export function groupSink(
  table: GroupTable,
  fields: Grouping,
  id: Evaluator,
): DocumentSink | undefined {
  const { paths } = fields.call;
  return paths && new GroupSink(table, fields, id, paths);
}

class GroupSink implements DocumentSink {
  readonly paths: Paths;
  readonly inPlace: SlotSink;
  readonly #table: GroupTable;
  readonly #id: Evaluator;
  readonly #inputs: readonly Evaluator[];
  readonly #steps: number;
  readonly #isCollated: boolean;
  /** The group of each encoded key, or `UNKNOWN`. */
  readonly #groupsOfKeys: number[] = [];
  /** For each prepared document: its encoded key or `UNKNOWN`, its `_id` if needed, and its inputs. */
  readonly #prepared: Value[] = [];
  #preparedLength = 0;

  constructor(table: GroupTable, fields: Grouping, id: Evaluator, paths: Paths) {
    this.paths = paths;
    this.#table = table;
    this.#id = id;
    this.#inputs = fields.inputs;
    this.#steps = fields.call.steps;
    this.#isCollated = fields.call.within.collation !== undefined;
    this.inPlace = this.#onSlots(fields.inputPaths);
  }

  prepare(documents: readonly AnyDocument[], run: Evaluation): boolean {
    this.#preparedLength = 0;
    if (this.#table.isFull) return false;
    for (let at = 0; at < documents.length; at++) {
      run.root = documents[at]!;
      this.#prepareOne(UNKNOWN, run);
    }
    return true;
  }

  commit(): void {
    const table = this.#table;
    const { columns } = table;
    const prepared = this.#prepared;
    for (let at = 0; at < this.#preparedLength; at += 2 + columns.length) {
      const key = prepared[at] as number;
      let group = this.#groupOfKey(key);
      if (group === UNKNOWN) {
        group = table.groupOf(prepared[at + 1] ?? null);
        if (key !== UNKNOWN) this.#groupsOfKeys[key] = group;
      }
      table.grow(addInputs(columns, group, prepared, at + 2));
    }
  }

  #onSlots({ from, to }: Grouping["inputPaths"]): SlotSink {
    const table = this.#table;
    const slots = this.paths.map((path) => new Slot(path));
    const keys: EncodedKeys = new EncodedKeys(
      slots.toSpliced(from, to - from),
      // `#groupsOfKeys` grows along with the keys.
      (bytes) =>
        keys.count <= KEYS_PER_GROUP * table.groupCount + SPARE_KEYS && table.tryReserve(2 * bytes),
    );
    return {
      slots,
      begin: () => void (this.#preparedLength = 0),
      prepare: (run) => {
        if (table.isFull) return false;
        const key = keys.numberOf();
        if (key === this.#groupsOfKeys.length) this.#groupsOfKeys.push(UNKNOWN);
        run.fields = slots;
        this.#prepareOne(key, run);
        return true;
      },
    };
  }

  #prepareOne(key: number, run: Evaluation): void {
    const inputs = this.#inputs;
    const prepared = this.#prepared;
    let length = this.#preparedLength;
    run.spend(this.#steps);
    prepared[length++] = key;
    prepared[length++] = this.#groupOfKey(key) === UNKNOWN ? this.#paid(this.#id(run), run) : null;
    for (let at = 0; at < inputs.length; at++)
      prepared[length++] = this.#paid(inputs[at]!(run), run);
    this.#preparedLength = length;
  }

  #groupOfKey(key: number): number {
    return key === UNKNOWN ? UNKNOWN : this.#groupsOfKeys[key]!;
  }

  /** Pays for what `commit` does with a value. A collation key takes about a step for each byte. */
  #paid(value: Value, run: Evaluation): Value {
    if (typeof value === "number" || value === undefined) return value;
    run.weigh(value);
    if (this.#isCollated) run.spend(sizeOf(value));
    return value;
  }
}
