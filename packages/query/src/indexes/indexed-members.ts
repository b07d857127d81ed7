import {
  type AnyDocument,
  type DocumentValue,
  MemberNames,
  MemberWalk,
  type Turns,
  compareBytes,
  decodeExactInto,
  decodeExactMembers,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { idOf } from "../rows/document-id.ts";
import { type StoredDocument, headOf } from "../language/sort/sorted-runs.ts";
import type { Index } from "./index-kind.ts";
import { type Decoding, withMembers } from "../language/stored-members.ts";

/** The top-level members that these indexes read. */
export function namesOf(indexes: readonly Index[]): MemberNames | "all" {
  const names = new Set<string>();
  for (const { members } of indexes) {
    if (members === "all") return "all";
    for (const name of members) names.add(name);
  }
  return new MemberNames(names);
}

/** The exact members of a document that indexes read, decoded at once. */
export function indexedMembers(document: StoredDocument, names: MemberNames | "all"): AnyDocument {
  return names === "all"
    ? decodeExactInto(document.data, headOf(document))
    : decodeExactMembers(document.data, names, headWithId(document));
}

/** As `withMembers`, for the members that indexes read. @throws {KvsError} `MEMORY_LIMIT`. */
export function withIndexedMembers<T>(
  document: StoredDocument,
  names: MemberNames | "all",
  { turns, decoding }: Decoding,
  use: (members: AnyDocument) => Soon<T>,
): Soon<T> {
  return withMembers(document, names, { turns, decoding, headOf: headWithId }, use);
}

/** An index may read the `_id` without naming it among its members. */
function headWithId(document: StoredDocument): Record<string, DocumentValue> {
  return { _id: idOf(document) };
}

/** So many bytes are compared between two looks at the clock. */
const SLICE_BYTES: number = 32 << 10;

/** Whether two encoded documents have the same bytes in these members, in the same order. */
export async function haveSameMembers(
  left: Uint8Array,
  right: Uint8Array,
  names: MemberNames | "all",
  turns: Turns,
): Promise<boolean> {
  if (names === "all") return false;
  const [ofLeft, ofRight] = [new MemberWalk(left, names), new MemberWalk(right, names)];
  while (await ofLeft.findInTurns(turns)) {
    if (!(await ofRight.findInTurns(turns))) return false;
    const own = left.subarray(ofLeft.memberFrom, ofLeft.to);
    const other = right.subarray(ofRight.memberFrom, ofRight.to);
    if (!(await haveSameBytes(own, other, turns))) return false;
  }
  return !(await ofRight.findInTurns(turns));
}

export async function haveSameBytes(
  left: Uint8Array,
  right: Uint8Array,
  turns: Turns,
): Promise<boolean> {
  if (left.length !== right.length) return false;
  for (let at = 0; at < left.length; at += SLICE_BYTES) {
    const to = at + SLICE_BYTES;
    if (compareBytes(left.subarray(at, to), right.subarray(at, to)) !== 0) return false;
    await turns.wait();
  }
  return true;
}
