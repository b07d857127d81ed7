import {
  type AnyDocument,
  ByteWriter,
  MemberNames,
  MemberWalk,
  type Turns,
  appendMembers,
  decodeExactInto,
  decodeExactMembersInTurns,
  encodeDocument,
  encodeDocumentInto,
  entriesOf,
  isEncodedArray,
  isEncodedObject,
  isShortDocument,
} from "@kvs/codec";
import { type Soon } from "@kvs/env";
import { type StoredDocument, exactInTurns, headOf } from "../sort/sorted-runs.ts";
import { applyProjection, isKept, projectValue } from "./apply-projection.ts";
import { type ComputedFields } from "./computed-fields.ts";
import { type Projection, type ProjectionTree } from "./parse-projection.ts";
import { selectedBytes } from "./select-members.ts";
import { metaOf, withMeta } from "../document-meta.ts";

/** The encoded projection of a stored document, with the widths of its numbers and the order of its names. A promise only for a long one. */
export function projectStored(
  projection: Projection,
  document: StoredDocument,
  turns: Turns,
): Soon<Uint8Array> {
  if (!isShortDocument(document.data.length, turns))
    return projectInTurns(projection, document, turns);
  if (projection.computed === undefined) return selectedBytes(projection, document);
  const whole = withMeta(decodeExactInto(document.data, headOf(document)), metaOf(document));
  return encodeDocument(applyProjection(projection, whole));
}

/**
 * As `applyProjection`, from bytes to bytes, over as many turns as it takes. Long objects and arrays are copied part by part;
 * only short values within them are decoded, and the members that something is computed from.
 */
export async function projectInTurns(
  projection: Projection,
  document: StoredDocument,
  turns: Turns,
): Promise<Uint8Array> {
  const { id, data } = document;
  if (projection.computed !== undefined)
    return computeInTurns(projection.computed, document, turns);
  const writer = new ByteWriter({ initialBytes: data.length });
  const projector = new Projector(writer, projection.type === "include", turns);
  const count = await projector.members(data, projection.members, projection.includesId);
  const head = encodeDocument(id === undefined ? {} : applyProjection(projection, { _id: id }));
  return appendMembers(head, count, [writer.view()]);
}

async function computeInTurns(
  computed: ComputedFields,
  document: StoredDocument,
  turns: Turns,
): Promise<Uint8Array> {
  const { selection, reads, writes } = computed;
  const selected = await projectInTurns(selection, document, turns);
  const original: AnyDocument =
    reads === "all"
      ? await exactInTurns(document, turns)
      : await decodeExactMembersInTurns(
          document.data,
          new MemberNames(reads),
          turns,
          headOf(document),
        );
  withMeta(original, metaOf(document));
  const names = new MemberNames(writes);
  const before = new Map(entriesOf(await decodeExactMembersInTurns(selected, names, turns)));
  const changed = new Map(entriesOf(await computed.applyInTurns(original, before, turns)));
  const parts: Uint8Array[] = [];
  const walk = new MemberWalk(selected, names);
  const count = walk.count - before.size + changed.size;
  const write = async (name: string): Promise<void> => {
    await turns.wait();
    if (changed.has(name)) parts.push(encodeDocument(name), encodeDocument(changed.get(name)!));
    changed.delete(name);
  };
  let from = walk.to;
  while (await walk.findInTurns(turns)) {
    parts.push(selected.subarray(from, walk.memberFrom));
    from = walk.to;
    await write(walk.name());
  }
  parts.push(selected.subarray(from));
  for (const name of changed.keys()) await write(name);
  return appendMembers(encodeDocument({}), count, parts);
}

/** The bytes that a member or element counts as, beside its own. */
const MEMBER_BYTES = 64;
/** So many bytes are projected, or so many values passed over, between two looks at the clock. */
const SLICE_BYTES: number = 32 << 10;
const SLICE_VALUES: number = 32 << 10;

class Projector {
  readonly #writer: ByteWriter;
  readonly #isInclusion: boolean;
  readonly #turns: Turns;
  #unpausedBytes = 0;

  constructor(writer: ByteWriter, isInclusion: boolean, turns: Turns) {
    this.#writer = writer;
    this.#isInclusion = isInclusion;
    this.#turns = turns;
  }

  /** Writes the members that remain of an object, or the elements of an array, and returns their number. */
  async members(bytes: Uint8Array, tree: ProjectionTree, includesId?: boolean): Promise<number> {
    const writer = this.#writer;
    const walk = new MemberWalk(bytes);
    const hasNames = isEncodedObject(bytes);
    let count = 0;
    for (let left = walk.count; left > 0; left--) {
      while (walk.find(SLICE_VALUES) === "more") await this.#turns.wait();
      if (this.#isDue(walk)) await this.#turns.wait();
      const branch = hasNames ? tree.get(walk.name()) : tree;
      const before = writer.position;
      if (branch !== undefined && branch !== "all") {
        if (hasNames) writer.bytes(bytes.subarray(walk.memberFrom, walk.from));
        const remains = isShortDocument(walk.to - walk.from, this.#turns)
          ? this.#shortValue(walk, branch)
          : await this.#longValue(bytes.subarray(walk.from, walk.to), branch);
        if (!remains) writer.truncate(before);
      } else if (isKept(walk.name(), branch, this.#isInclusion, includesId)) {
        writer.bytes(bytes.subarray(walk.memberFrom, walk.to));
      }
      if (writer.position > before) count++;
    }
    return count;
  }

  #isDue({ memberFrom, to }: MemberWalk): boolean {
    this.#unpausedBytes += MEMBER_BYTES + to - memberFrom;
    if (this.#unpausedBytes < SLICE_BYTES) return false;
    this.#unpausedBytes = 0;
    return true;
  }

  /** Writes what remains of a value, and returns whether anything does. */
  #shortValue(walk: MemberWalk, tree: ProjectionTree): boolean {
    const part = projectValue(walk.exactValue(), tree, this.#isInclusion);
    if (part !== undefined) encodeDocumentInto(part, this.#writer);
    return part !== undefined;
  }

  /** As `#shortValue`, without decoding it. */
  #longValue(bytes: Uint8Array, tree: ProjectionTree): Soon<boolean> {
    if (isEncodedObject(bytes) || isEncodedArray(bytes)) {
      return this.#counted(bytes, () => this.members(bytes, tree));
    }
    const remains = !this.#isInclusion || tree.hasComputed === true;
    if (remains) this.#writer.bytes(bytes);
    return remains;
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
