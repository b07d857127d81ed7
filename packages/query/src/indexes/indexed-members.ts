import {
  type AnyDocument,
  MemberNames,
  MemberWalk,
  SHORT_DOCUMENT_BYTES,
  type Turns,
  compareBytes,
  decodeExactInto,
  decodeExactMembers,
  decodeExactMembersInTurns,
  decodedSizeInTurns,
} from "@kvs/codec";
import { idOf } from "../rows/document-id.ts";
import { type DecodingMemory } from "../language/decoding-memory.ts";
import { type StoredDocument, exactInTurns, headOf } from "../language/sort/sorted-runs.ts";
import type { Index } from "./index-kind.ts";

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
    : decodeExactMembers(document.data, names, { _id: idOf(document) });
}

/** Calls `use` with them. A long document is decoded over several turns, once there is memory. @throws {KvsError} `MEMORY_LIMIT`. */
export async function withIndexedMembers<T>(
  document: StoredDocument,
  names: MemberNames | "all",
  { turns, decoding }: { readonly turns: Turns; readonly decoding: DecodingMemory | undefined },
  use: (members: AnyDocument) => T | Promise<T>,
): Promise<T> {
  const { data } = document;
  if (data.length <= SHORT_DOCUMENT_BYTES) return use(indexedMembers(document, names));
  await turns.wait();
  const body = async (): Promise<T> =>
    use(
      await (names === "all"
        ? exactInTurns(document, turns)
        : decodeExactMembersInTurns(data, names, turns, { _id: idOf(document) })),
    );
  if (decoding === undefined) return body();
  if (names === "all") return decoding.run(await decodedSizeInTurns(data, turns), body);
  let bytes = 0;
  for (const walk = new MemberWalk(data, names); await walk.findInTurns(turns);)
    bytes += await decodedSizeInTurns(data.subarray(walk.from, walk.to), turns);
  return decoding.run(bytes, body);
}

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
    if (own.length !== other.length) return false;
    for (let at = 0; at < own.length; at += SHORT_DOCUMENT_BYTES) {
      const to = at + SHORT_DOCUMENT_BYTES;
      if (compareBytes(own.subarray(at, to), other.subarray(at, to)) !== 0) return false;
      await turns.wait();
    }
  }
  return !(await ofRight.findInTurns(turns));
}
