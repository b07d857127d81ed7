import {
  type DocumentObject,
  type DocumentValue,
  MemberNames,
  SHORT_DOCUMENT_BYTES,
  decodeExactAt,
  decodeUtf8,
  encodeUtf8,
  isContainerToken,
  setMember,
} from "@kvs/codec/internal";
import { indexOfName } from "../document-path.ts";
import {
  LENGTH_BYTES,
  contentAt,
  countAt,
  isArrayToken,
  isNameAt,
  isObjectToken,
  nameEnd,
  recordedLength,
  valueEnd,
} from "./encoded-values.ts";
import type { Slot } from "./slots.ts";

/** The paths that something reads of a document, each as its names. */
export type Paths = readonly (readonly string[])[];

/** Ends a path to ask for a value's arrays and objects, but for none of their members. No real path has an empty name. */
export const NO_MEMBER = "";

/** A longer document is not passed over without a pause: that takes up to 3 ms. */
export const WALKED_BYTES_MAX: number = 1 << 20;
/** The members of a branch are found in a map if there are more than this. */
const FEW_MEMBERS = 16;

/**
 * Decodes the part of a stored document that some paths reach, in one walk. The result is the exact
 * document without the members that no path names. Arrays keep all their elements, so filters,
 * sorts and expressions on these paths give the same answers as on the whole document.
 */
export class PathReader {
  /** The top-level members, for the code that decodes a long document over several turns. */
  readonly names: MemberNames;
  readonly #root = new Branch("", 0);
  readonly #readsId: boolean;
  /** The end of the value that was read last. */
  #position = 0;
  /** How many more bytes of the current document may be decoded. */
  #bytesLeft = 0;
  /** The `lengthsAt` of the current document (encoded-values.ts). */
  #lengthsAt = 0;

  /** @param nested As `MemberNames.nested`. */
  constructor(paths: Paths, nested?: ReadonlySet<string>) {
    const first = new Set(paths.map((names) => names[0]!));
    this.names = new MemberNames(first, nested);
    this.#readsId = first.has("_id");
    for (const names of paths) this.#root.add(names, 0);
  }

  /** The bytes that the latest call has decoded. */
  get decodedBytes(): number {
    return SHORT_DOCUMENT_BYTES - this.#bytesLeft;
  }

  /**
   * Reads the document in [from, to) into `found`.
   *
   * @returns `undefined` if that would take too long for one turn. `found` is of no use then.
   */
  // oxlint-disable-next-line eslint/max-params -- an object would be made for each scanned row
  read(
    bytes: Uint8Array,
    from: number,
    to: number,
    found: Record<string, DocumentValue>,
    lengthsAt: number = from,
  ): DocumentObject | undefined {
    this.#lengthsAt = lengthsAt;
    this.#bytesLeft = SHORT_DOCUMENT_BYTES;
    if (to - from > WALKED_BYTES_MAX) return undefined;
    this.#readMembers(bytes, from, this.#root, found);
    return this.#bytesLeft < 0 ? undefined : found;
  }

  /** As `read`, without the row's key. So it also gives up if it needs a string `_id`, which is only there. */
  readInPlace(
    bytes: Uint8Array,
    from: number,
    to: number,
    lengthsAt: number = from,
  ): DocumentObject | undefined {
    const found = this.read(bytes, from, to, {}, lengthsAt);
    return this.#readsId && found?.["_id"] === undefined ? undefined : found;
  }

  #readMembers(
    bytes: Uint8Array,
    from: number,
    branch: Branch,
    found: Record<string, DocumentValue>,
  ): void {
    let at = contentAt(bytes, from);
    // Nothing follows the root, so its walk ends with the last member that is wanted.
    let wanted = branch === this.#root ? branch.members.length : -1;
    let next = branch === this.#root ? this.#lengthsAt : from;
    for (let left = countAt(bytes, from); left > 0 && wanted !== 0; left--) {
      const valueAt = nameEnd(bytes, at);
      const member = branch.find(bytes, contentAt(bytes, at), valueAt);
      const isRecorded = next < from && isContainerToken(bytes[valueAt]!);
      if (isRecorded) next += LENGTH_BYTES;
      if (member === undefined) {
        at = isRecorded
          ? valueAt + recordedLength(bytes, next - LENGTH_BYTES)
          : valueEnd(bytes, valueAt);
        continue;
      }
      setMember(found, member.name, this.#readValue(bytes, valueAt, member));
      if (this.#bytesLeft < 0) return;
      at = this.#position;
      wanted--;
    }
    this.#position = at;
  }

  /** Recursion ends, because the depth of a stored document is bounded. */
  #readValue(bytes: Uint8Array, from: number, branch: Branch): DocumentValue {
    const token = bytes[from]!;
    if (branch.isWhole || !(isObjectToken(token) || isArrayToken(token))) {
      this.#position = valueEnd(bytes, from);
      this.#bytesLeft -= this.#position - from;
      return this.#bytesLeft < 0 ? null : decodeExactAt(bytes, from);
    }
    this.#bytesLeft--;
    if (isArrayToken(token)) return this.#readElements(bytes, from, branch);
    const object = {};
    this.#readMembers(bytes, from, branch, object);
    return object;
  }

  #readElements(bytes: Uint8Array, from: number, branch: Branch): DocumentValue {
    const elements: DocumentValue[] = [];
    this.#position = contentAt(bytes, from);
    for (let left = countAt(bytes, from); left > 0 && this.#bytesLeft >= 0; left--)
      elements.push(this.#readValue(bytes, this.#position, branch));
    return elements;
  }
}

/** One name in the tree of the paths. */
export class Branch {
  readonly name: string;
  /** How many names lead here. */
  readonly depth: number;
  readonly encodedName: Uint8Array;
  readonly members: Branch[] = [];
  /** Whether the value is decoded with all its members. */
  isWhole = false;
  /** In a `SlotFinder`, the slots whose paths end here, and those whose paths go on. */
  readonly endingSlots: Slot[] = [];
  readonly passingSlots: Slot[] = [];
  #byName: Map<string, Branch> | undefined;

  constructor(name: string, depth: number) {
    this.name = name;
    this.depth = depth;
    this.encodedName = encodeUtf8(name);
  }

  /** Adds the rest of a path, from its name at `at` on. */
  add(names: readonly string[], at: number): void {
    const name = names[at];
    // A name such as "0" may stand for an element, and then the rest of the path applies one level higher.
    if (name === undefined || (at > 0 && indexOfName(name) >= 0)) this.isWhole = true;
    else this.memberNamed(name).add(names, at + 1);
  }

  /** Returns the member whose name is in [from, to). */
  find(bytes: Uint8Array, from: number, to: number): Branch | undefined {
    if (this.#byName !== undefined) return this.#byName.get(decodeUtf8(bytes, from, to));
    const { members } = this;
    for (let at = 0; at < members.length; at++)
      if (isNameAt(bytes, from, to, members[at]!.encodedName)) return members[at];
    return undefined;
  }

  /** Returns the member with this name, which it adds if there is none. */
  memberNamed(name: string): Branch {
    const known = this.#byName
      ? this.#byName.get(name)
      : this.members.find((each) => each.name === name);
    if (known !== undefined) return known;
    const member = new Branch(name, this.depth + 1);
    this.members.push(member);
    if (this.#byName !== undefined) this.#byName.set(name, member);
    else if (this.members.length > FEW_MEMBERS)
      this.#byName = new Map(this.members.map((each) => [each.name, each]));
    return member;
  }
}
