/**
 * Adds documents to their groups while the query reads them, for as long as the groups have memory.
 *
 * A group is found by the bytes of its key: the members of an `_id` that is written as an object,
 * or else the `_id` itself. A field in a slot is not decoded for that. The `_id` is built, and
 * collated, only for bytes that are new.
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
 * The cache stops growing beyond so many keys for each group, and so many more. A collation can
 * put any number of spellings into one group.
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
  /** The parts of the key. A part that is only a field has that field's slot. */
  readonly #parts: readonly { readonly evaluate: Evaluator; readonly slot: Slot | undefined }[];
  readonly #inputs: readonly Evaluator[];
  readonly #steps: number;
  readonly #isCollated: boolean;
  readonly #keys: EncodedKeys;
  /** The group of each of the keys, or `UNKNOWN`. */
  readonly #groupsOfKeys: number[] = [];
  /** For each prepared document: its key or `UNKNOWN`, its `_id` if needed, and its inputs. */
  readonly #prepared: Value[] = [];
  #preparedLength = 0;

  constructor(table: GroupTable, { call, inputs }: Grouping, id: Evaluator, paths: Paths) {
    const slots = paths.map((path) => new Slot(path));
    const slotsByPath = new Map(paths.map((path, at) => [path, slots[at]!]));
    this.paths = paths;
    this.#table = table;
    this.#id = id;
    this.#parts = (call.compiler.membersOf(id) ?? [id]).map((evaluate) => {
      const path = call.compiler.pathOf(evaluate);
      return { evaluate, slot: path && slotsByPath.get(path) };
    });
    this.#inputs = inputs;
    this.#steps = call.steps;
    this.#isCollated = call.within.collation !== undefined;
    this.#keys = new EncodedKeys((bytes) => this.#tryGrowKeys(bytes));
    this.inPlace = {
      slots,
      begin: () => void (this.#preparedLength = 0),
      prepare: (run) => {
        if (table.isFull) return false;
        run.fields = slots;
        this.#prepareOne(run);
        return true;
      },
    };
  }

  prepare(documents: readonly AnyDocument[], run: Evaluation): boolean {
    this.#preparedLength = 0;
    if (this.#table.isFull) return false;
    for (let at = 0; at < documents.length; at++) {
      run.root = documents[at]!;
      this.#prepareOne(run);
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

  #prepareOne(run: Evaluation): void {
    const inputs = this.#inputs;
    const prepared = this.#prepared;
    let length = this.#preparedLength;
    run.spend(this.#steps);
    const key = this.#keyOf(run);
    prepared[length++] = key;
    prepared[length++] = this.#groupOfKey(key) === UNKNOWN ? this.#paid(this.#id(run), run) : null;
    for (let at = 0; at < inputs.length; at++)
      prepared[length++] = this.#paid(inputs[at]!(run), run);
    this.#preparedLength = length;
  }

  #keyOf(run: Evaluation): number {
    const keys = this.#keys;
    const parts = this.#parts;
    keys.begin();
    for (let at = 0; at < parts.length; at++) {
      const { evaluate, slot } = parts[at]!;
      if (slot === undefined || run.fields === undefined) keys.appendDecoded(evaluate(run));
      else if (slot.isInArray) return UNKNOWN;
      else keys.appendEncoded(slot.bytes, slot.at);
    }
    const key = keys.end();
    if (key === this.#groupsOfKeys.length) this.#groupsOfKeys.push(UNKNOWN);
    return key;
  }

  #groupOfKey(key: number): number {
    return key === UNKNOWN ? UNKNOWN : this.#groupsOfKeys[key]!;
  }

  /** It reserves as much again for `#groupsOfKeys`, which grows along with the keys. */
  #tryGrowKeys(bytes: number): boolean {
    const keysMax = KEYS_PER_GROUP * this.#table.groupCount + SPARE_KEYS;
    return this.#keys.count <= keysMax && this.#table.tryReserve(2 * bytes);
  }

  /** Pays for what `commit` does with a value. A collation key takes about a step for each byte. */
  #paid(value: Value, run: Evaluation): Value {
    if (typeof value === "number" || value === undefined) return value;
    run.weigh(value);
    if (this.#isCollated) run.spend(sizeOf(value));
    return value;
  }
}
