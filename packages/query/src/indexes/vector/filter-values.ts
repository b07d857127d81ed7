/**
 * The values of the filter fields of a definition, which are stored beside each vector as a small document. A search tests
 * them in place, and so rejects most documents that do not match without reading them.
 */
import {
  ByteWriter,
  SHAPE_OF,
  Shape,
  Token,
  encodeDocument,
  encodeUtf8,
  encodedValueEnd,
} from "@kvs/codec/internal";
import type { Collation } from "../../language/collation/collation.ts";
import type { DocumentPath } from "../../language/document-path.ts";
import type { FilterNode } from "../../language/filter/filter-node.ts";
import { memberAt } from "../../language/stored/encoded-values.ts";
import { type StoredTest, compileStoredFilter } from "../../language/stored/stored-filter.ts";

/** Longer values are not stored: they would crowd the vectors out of the cache. The search then reads the document. */
const VALUES_BYTES_MAX = 512;
const NO_VALUES = new Uint8Array(0);

/** A name of one or more paths. A member without `within` is stored whole. */
interface Member {
  readonly name: Uint8Array;
  readonly encodedName: Uint8Array;
  readonly within: readonly Member[] | undefined;
}

export class FilterValues {
  readonly #paths: readonly DocumentPath[];
  readonly #members: readonly Member[];
  readonly #writer = new ByteWriter({ initialBytes: 64 });

  constructor(paths: readonly DocumentPath[]) {
    // A text `_id` is not among the bytes of its document.
    this.#paths = paths.filter(({ names }) => names[0] !== "_id");
    this.#members = membersOf(this.#paths.map(({ names }) => names));
  }

  /** The document with nothing but the filter fields. It has no bytes if there are no such fields, or they are too long. */
  of(document: Uint8Array): Uint8Array {
    if (this.#members.length === 0) return NO_VALUES;
    this.#writer.reset();
    return this.#write(document, 0, this.#members) ? this.#writer.toBytes() : NO_VALUES;
  }

  /** A test of stored values that answers `NO` only for documents which the filter rejects. */
  testFor(filter: FilterNode, collation: Collation | undefined): StoredTest | undefined {
    const filters = conjunctsOf(filter).filter((node) => this.#covers(node));
    if (filters.length === 0) return undefined;
    return compileStoredFilter({ filter: { type: "and", filters }, collation });
  }

  /** @returns Whether it fits. */
  #write(bytes: Uint8Array, from: number, members: readonly Member[]): boolean {
    const writer = this.#writer;
    const found = members
      .map((member) => ({ member, at: memberAt(bytes, from, member.name) }))
      .filter(({ at }) => at >= 0);
    if (found.length < 16) writer.u8(Token.MAP + found.length);
    else writer.bytes(Uint8Array.of(Token.MAP_16, 0, found.length));
    for (const { member, at } of found) {
      writer.bytes(member.encodedName);
      if (member.within !== undefined && SHAPE_OF[bytes[at]!] === Shape.MAP) {
        if (!this.#write(bytes, at, member.within)) return false;
        continue;
      }
      const end = encodedValueEnd(bytes, at);
      if (writer.position + end - at > VALUES_BYTES_MAX) return false;
      writer.bytes(bytes.subarray(at, end));
    }
    return writer.position <= VALUES_BYTES_MAX;
  }

  #covers(node: FilterNode): boolean {
    if (node.type === "field")
      return this.#paths.some(({ text }) => node.path === text || node.path.startsWith(`${text}.`));
    if (node.type === "not") return this.#covers(node.filter);
    return "filters" in node && node.filters.every((each) => this.#covers(each));
  }
}

function membersOf(paths: readonly (readonly string[])[]): Member[] {
  return [...new Set(paths.map(([name]) => name!))].map((name) => {
    const rests = paths.filter(([first]) => first === name).map((names) => names.slice(1));
    const isWhole = rests.some((rest) => rest.length === 0);
    return {
      name: encodeUtf8(name),
      encodedName: encodeDocument(name),
      within: isWhole ? undefined : membersOf(rests),
    };
  });
}

function conjunctsOf(node: FilterNode): FilterNode[] {
  return node.type === "and" ? node.filters.flatMap(conjunctsOf) : [node];
}
