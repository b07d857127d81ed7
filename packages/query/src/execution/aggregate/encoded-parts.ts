/** Puts documents together from encoded parts, without decoding them. */
import {
  ByteSlabs,
  ByteWriter,
  DOCUMENT_MAX_BYTES,
  MemberNames,
  MemberWalk,
  appendMembers,
  concatBytes,
  encodeDocument,
  isEncodedObject,
  rewriteCount,
  takeMember,
} from "@kvs/codec/internal";
import { type StoredDocument, wholeBytes } from "../../language/sort/sorted-runs.ts";
import { type StageMemory } from "./pipeline-memory.ts";
import { resultTooLarge } from "./pipeline-run.ts";

/** A path that leads through objects only. Setting it replaces whatever else is in its way, as MongoDB's stages do. */
export class EncodedPath {
  readonly #steps: readonly { readonly name: Uint8Array; readonly names: MemberNames }[];
  readonly #names: readonly string[];

  constructor(names: readonly string[]) {
    this.#names = names;
    this.#steps = names.map((name) => ({
      name: encodeDocument(name),
      names: new MemberNames(new Set([name])),
    }));
  }

  valueIn(document: Uint8Array): Uint8Array | undefined {
    let value = document;
    for (const { names } of this.#steps) {
      const walk = isEncodedObject(value) ? new MemberWalk(value, names) : undefined;
      if (walk?.find() !== "found") return undefined;
      value = value.subarray(walk.from, walk.to);
    }
    return value;
  }

  /** Returns a function that makes a copy of the document with another value at this path. */
  setterFor(document: Uint8Array): (value: Uint8Array) => Uint8Array {
    const [before, after]: [Uint8Array[], Uint8Array[]] = [[], []];
    let value: Uint8Array | undefined = document;
    for (const { name, names } of this.#steps) {
      const object: Uint8Array = value && isEncodedObject(value) ? value : encodeDocument({});
      const walk = new MemberWalk(object, names);
      value = walk.find() === "found" ? object.subarray(walk.from, walk.to) : undefined;
      before.push(value ? object.subarray(0, walk.from) : appendMembers(object, 1, [name]));
      if (value !== undefined) after.unshift(object.subarray(walk.to));
    }
    return (other) => concatBytes([...before, other, ...after]);
  }

  /**
   * Returns a copy of the document without the member at this path. That member must exist, and its value must be
   * short.
   */
  removedFrom(document: Uint8Array): Uint8Array {
    const parent = new EncodedPath(this.#names.slice(0, -1));
    return parent.setterFor(document)(
      takeMember(parent.valueIn(document)!, this.#names.at(-1)!).rest,
    );
  }
}

/** A longer result gets a writer of its own, because each of a thousand stages may keep the shared one. */
const REUSED_BYTES_MAX = 2048;

/** Replaces, removes and adds top-level members of encoded documents. */
export class MemberReplacer {
  readonly #names: MemberNames;
  readonly #writer = new ByteWriter();
  readonly #results = new ByteSlabs();

  constructor(names: readonly string[]) {
    this.#names = new MemberNames(new Set(names));
  }

  /**
   * Returns a copy of a document whose members with these names are those of `changed`. A member
   * that the document has keeps its position, and the others follow in their order.
   */
  replace(document: Uint8Array, changed: Uint8Array): Uint8Array {
    const fresh = new Map<string, readonly [from: number, to: number]>();
    for (const walk = new MemberWalk(changed); walk.find() === "found";)
      fresh.set(walk.name(), [walk.memberFrom, walk.to]);
    const initialBytes = document.length + changed.length;
    const isShort = initialBytes <= REUSED_BYTES_MAX;
    const writer = isShort ? this.#writer : new ByteWriter({ initialBytes });
    const walk = new MemberWalk(document, this.#names);
    let count = walk.count + fresh.size;
    let from = 0;
    writer.reset();
    for (let left = this.#names.count; left > 0 && walk.find() === "found"; left--, count--) {
      writer.bytesOf(document, from, walk.memberFrom);
      from = walk.to;
      const name = walk.name();
      const range = fresh.get(name);
      if (range !== undefined) writer.bytesOf(changed, ...range);
      fresh.delete(name);
    }
    writer.bytesOf(document, from, document.length);
    for (const range of fresh.values()) writer.bytesOf(changed, ...range);
    rewriteCount(writer, 0, count);
    return isShort ? this.#results.copy(writer.buffer, 0, writer.position) : writer.view();
  }
}

/** Builds an encoded array of documents, which will become a field of a result document. */
export class EncodedList {
  readonly #writer = new ByteWriter({ initialBytes: 256 });
  readonly #memory: StageMemory;
  readonly #at: string;
  #count = 0;

  constructor(memory: StageMemory, at: string) {
    this.#memory = memory;
    this.#at = at;
    this.#writer.bytes(encodeDocument([]));
  }

  /** @throws {KvsError} `QUERY_RESULT_TOO_LARGE`, `MEMORY_LIMIT`. */
  add(documents: readonly StoredDocument[]): this {
    for (const document of documents) {
      const bytes = wholeBytes(document);
      if (this.#writer.position + bytes.length > DOCUMENT_MAX_BYTES) throw resultTooLarge(this.#at);
      this.#memory.add(2 * bytes.length); // a writer doubles as it grows
      this.#writer.bytes(bytes);
      this.#count++;
    }
    return this;
  }

  finish(): Uint8Array {
    rewriteCount(this.#writer, 0, this.#count);
    return this.#writer.view();
  }
}
