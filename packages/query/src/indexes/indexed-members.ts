import {
  type AnyDocument,
  type MemberNames,
  MemberWalk,
  SHORT_DOCUMENT_BYTES,
  type Turns,
  decodeExactInto,
  decodeExactMembers,
  decodeExactMembersInTurns,
  decodedSizeInTurns,
} from "@kvs/codec";
import { idOf } from "../database/document-id.ts";
import { type DecodingMemory } from "../decoding-memory.ts";
import { type StoredDocument, exactInTurns, headOf } from "../sort/sorted-runs.ts";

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
