/** Decodes members of a stored document of any length, within the memory that decoding may take. */
import {
  type AnyDocument,
  type DocumentValue,
  type MemberNames,
  MemberWalk,
  type Turns,
  decodeExactInto,
  decodeExactMembers,
  decodeExactMembersInTurns,
  decodedSizeInTurns,
  isShortDocument,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { type DecodingMemory } from "./decoding-memory.ts";
import { type StoredDocument, exactInTurns, headOf } from "./sort/sorted-runs.ts";
import { PathReader } from "./stored/path-reader.ts";
import { readsStoredBytes } from "./stored/work-limit.ts";

/** What decoding a stored document needs. */
export interface Decoding {
  readonly turns: Turns;
  /** Absent in a process without a limit of memory. */
  readonly decoding: DecodingMemory | undefined;
  /** Makes the object that named members are decoded into. Default: `headOf`. */
  readonly headOf?: (document: StoredDocument) => Record<string, DocumentValue>;
}

/**
 * Calls `use` with the exact members of a document. Long members are decoded over several turns once there is memory, and
 * count as memory until `use` has ended. So `use` may wait for turns, but must not call this function again.
 *
 * @throws {KvsError} `MEMORY_LIMIT`.
 */
export function withMembers<T>(
  document: StoredDocument,
  names: MemberNames | PathReader | "all",
  means: Decoding,
  use: (members: AnyDocument) => Soon<T>,
): Soon<T> {
  const { data } = document;
  if (names instanceof PathReader) {
    const found = readsStoredBytes(means.turns)
      ? names.read(data, 0, data.length, (means.headOf ?? headOf)(document))
      : undefined;
    return found === undefined ? withMembersInTurns(document, names.names, means, use) : use(found);
  }
  if (!isShortDocument(data.length, means.turns))
    return withMembersInTurns(document, names, means, use);
  return use(
    names === "all"
      ? decodeExactInto(data, headOf(document))
      : decodeExactMembers(data, names, (means.headOf ?? headOf)(document)),
  );
}

async function withMembersInTurns<T>(
  document: StoredDocument,
  names: MemberNames | "all",
  means: Decoding,
  use: (members: AnyDocument) => Soon<T>,
): Promise<T> {
  const { data } = document;
  const { turns, decoding } = means;
  await turns.wait();
  const body = async (): Promise<T> =>
    use(
      await (names === "all"
        ? exactInTurns(document, turns)
        : decodeExactMembersInTurns(data, names, turns, (means.headOf ?? headOf)(document))),
    );
  if (decoding === undefined) return body();
  if (names === "all") return decoding.run(await decodedSizeInTurns(data, turns), body);
  let bytes = 0;
  const walk = new MemberWalk(data, names);
  for (let left = names.count; left > 0 && (await walk.findInTurns(turns)); left--)
    bytes += await decodedSizeInTurns(data.subarray(walk.from, walk.to), turns);
  return decoding.run(bytes, body);
}
