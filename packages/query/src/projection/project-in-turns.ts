import {
  ByteWriter,
  type DocumentValue,
  MemberWalk,
  type Turns,
  appendMembers,
  decodeDocumentInTurns,
  encodeDocument,
  encodeDocumentInto,
  isEncodedObject,
} from "@kvs/codec";
import { isArray } from "../filter/value-kind.ts";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { applyProjection, projectValue } from "./apply-projection.ts";
import { type Projection, type ProjectionTree } from "./parse-projection.ts";

/** The time and the memory that a projection may take. */
export interface ProjectionBudget extends Turns {
  withDecoded<T>(values: readonly Uint8Array[], body: () => Promise<T>): Promise<T>;
}

/**
 * As `applyProjection`, from bytes to bytes, over as many turns as it takes. Objects are copied member by member without
 * being decoded. Arrays are decoded, and each element is projected at once.
 */
export async function projectInTurns(
  projection: Projection,
  { id, data }: StoredDocument,
  budget: ProjectionBudget,
): Promise<Uint8Array> {
  const writer = new ByteWriter({ initialBytes: data.length });
  const projector = new Projector(writer, projection.type === "include", budget);
  const count = await projector.members(data, projection.members);
  const head = encodeDocument(applyProjection(projection, { _id: id }));
  return appendMembers(head, count, [writer.view()]);
}

/** Members or elements between two looks at the clock. */
const PAUSE_VALUES = 64;

class Projector {
  readonly #writer: ByteWriter;
  readonly #isInclusion: boolean;
  readonly #budget: ProjectionBudget;
  #seen = 0;

  constructor(writer: ByteWriter, isInclusion: boolean, budget: ProjectionBudget) {
    this.#writer = writer;
    this.#isInclusion = isInclusion;
    this.#budget = budget;
  }

  /** Writes the members that remain of an object, and returns their number. */
  async members(object: Uint8Array, tree: ProjectionTree): Promise<number> {
    const writer = this.#writer;
    const walk = new MemberWalk(object);
    let count = 0;
    while (await walk.findInTurns(this.#budget)) {
      if (++this.#seen % PAUSE_VALUES === 0) await this.#budget.wait();
      const branch = tree.get(walk.name());
      const before = writer.position;
      if (branch !== undefined && branch !== "all") {
        writer.bytes(object.subarray(walk.memberFrom, walk.from));
        const remains = await this.#value(object.subarray(walk.from, walk.to), branch);
        if (!remains) writer.truncate(before);
      } else if ((branch === "all") === this.#isInclusion) {
        writer.bytes(object.subarray(walk.memberFrom, walk.to));
      }
      if (writer.position > before) count++;
    }
    return count;
  }

  /** Writes what remains of a value, and returns whether anything does. */
  #value(bytes: Uint8Array, tree: ProjectionTree): Promise<boolean> {
    if (isEncodedObject(bytes)) return this.#counted(bytes, () => this.members(bytes, tree));
    // It counts twice: the projection of one element may be as large.
    return this.#budget.withDecoded([bytes, bytes], async () => {
      const value = await decodeDocumentInTurns(bytes, { valuesMax: Infinity }, this.#budget);
      if (!isArray(value)) return this.#atOnce(value!, tree);
      return this.#counted(bytes, () => this.#elements(value, tree));
    });
  }

  async #elements(array: readonly DocumentValue[], tree: ProjectionTree): Promise<number> {
    let count = 0;
    for (const element of array) {
      if (++this.#seen % PAUSE_VALUES === 0) await this.#budget.wait();
      if (this.#atOnce(element, tree)) count++;
    }
    return count;
  }

  #atOnce(value: DocumentValue, tree: ProjectionTree): boolean {
    const part = projectValue(value, tree, this.#isInclusion);
    if (part !== undefined) encodeDocumentInto(part, this.#writer);
    return part !== undefined;
  }

  /** Copies the header of an object or array, and lowers its count to what `write` returns. */
  async #counted(original: Uint8Array, write: () => Promise<number>): Promise<true> {
    // In msgpack the count is the low half of the first byte, or follows it: 0xdc and 0xde have two bytes, 0xdd and 0xdf four.
    const token = original[0]!;
    const width = token < 0xdc ? 0 : 2 << (token & 1);
    const at = this.#writer.claim(1 + width);
    const count = await write();
    const { buffer } = this.#writer;
    buffer[at] = width === 0 ? (token & 0xf0) | count : token;
    for (let byte = 0; byte < width; byte++) buffer[at + width - byte] = count >>> (8 * byte);
    return true;
  }
}
