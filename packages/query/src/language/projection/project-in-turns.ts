import {
  type AnyDocument,
  MemberNames,
  MemberWalk,
  type Turns,
  appendMembers,
  decodeExactInto,
  decodeExactMembersInTurns,
  encodeDocument,
  entriesOf,
  isShortDocument,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { type StoredDocument, exactInTurns, headOf } from "../sort/sorted-runs.ts";
import { applyProjection } from "./apply-projection.ts";
import { type ComputedFields } from "./computed-fields.ts";
import { type Projection } from "./parse-projection.ts";
import { isSelection, selectBytes } from "./select-bytes.ts";
import { metaOf, withMeta } from "../document-meta.ts";

/** The encoded projection of a stored document, with the widths of its numbers and the order of its names. A promise only for a long one. */
export function projectStored(
  projection: Projection,
  document: StoredDocument,
  turns: Turns,
): Soon<Uint8Array> {
  if (isSelection(projection)) return selectBytes(projection, document, turns);
  if (!isShortDocument(document.data.length, turns))
    return computeInTurns(projection.computed!, document, turns);
  const whole = withMeta(decodeExactInto(document.data, headOf(document)), metaOf(document));
  return encodeDocument(applyProjection(projection, whole));
}

/** Decodes only the members that something is computed from, and those that are changed. */
async function computeInTurns(
  computed: ComputedFields,
  document: StoredDocument,
  turns: Turns,
): Promise<Uint8Array> {
  const { selection, reads, writes } = computed;
  const selected = await selectBytes(selection, document, turns);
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
