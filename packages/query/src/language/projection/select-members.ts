/**
 * Applies a projection that computes nothing to a stored document. Members that it leaves out are never decoded, and an
 * inclusion stops at the last member that it names.
 */
import {
  ByteSlabs,
  ByteWriter,
  type DocumentObject,
  type DocumentValue,
  MemberWalk,
  encodeDocument,
  encodeDocumentInto,
  rewriteCount,
  setMember,
} from "@kvs/codec";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { isKept, projectValue } from "./apply-projection.ts";
import { type Projection } from "./parse-projection.ts";

/** As `applyProjection` to the plain document. */
export function selectedObject(projection: Projection, document: StoredDocument): DocumentObject {
  const { members, includesId } = projection;
  const isInclusion = projection.type === "include";
  const id = selectedId(projection, document);
  const selected: Record<string, DocumentValue> = id === undefined ? {} : { _id: id };
  const walk = new MemberWalk(document.data);
  for (let left = keptMax(projection, document); left > 0 && walk.find() === "found";) {
    const name = walk.name();
    const branch = members.get(name);
    const isPart = typeof branch === "object";
    if (!isPart && !isKept(name, branch, isInclusion, includesId)) continue;
    left--;
    const value = isPart ? projectValue(walk.value(), branch, isInclusion) : walk.value();
    if (value !== undefined) setMember(selected, name, value);
  }
  return selected;
}

/** As `selectedObject`, encoded, for a short document. Members that stay whole are copied as they are stored. */
export function selectedBytes(projection: Projection, document: StoredDocument): Uint8Array {
  const { members, includesId } = projection;
  const isInclusion = projection.type === "include";
  const id = selectedId(projection, document);
  writer.reset();
  writer.bytes(id === undefined ? EMPTY : BEFORE_ID);
  if (id !== undefined) encodeDocumentInto(id, writer);
  let count = Number(id !== undefined);
  const walk = new MemberWalk(document.data);
  for (let left = keptMax(projection, document); left > 0 && walk.find() === "found";) {
    const name = walk.name();
    const branch = members.get(name);
    if (typeof branch === "object") {
      const part = projectValue(walk.exactValue(), branch, isInclusion);
      if (part === undefined) continue;
      writer.bytesOf(document.data, walk.memberFrom, walk.from);
      encodeDocumentInto(part, writer);
    } else if (isKept(name, branch, isInclusion, includesId)) {
      writer.bytesOf(document.data, walk.memberFrom, walk.to);
    } else continue;
    left--;
    count++;
  }
  rewriteCount(writer, 0, count);
  return results.copy(writer.buffer, 0, writer.position);
}

const EMPTY = encodeDocument({});
const BEFORE_ID = encodeDocument({ _id: null }).subarray(0, -1);
/** Each result is copied out of this writer within its call. A writer of its own would cost as much as the projection. */
const writer = new ByteWriter();
const results = new ByteSlabs();

/** What remains of an `_id` that is stored apart from the document. */
function selectedId(
  { type, members, includesId }: Projection,
  { id }: StoredDocument,
): DocumentValue | undefined {
  if (id === undefined) return undefined;
  const branch = members.get("_id");
  if (typeof branch === "object") return projectValue(id, branch, type === "include");
  return isKept("_id", branch, type === "include", includesId) ? id : undefined;
}

/** The most stored members of which something remains. */
function keptMax({ type, members, includesId }: Projection, { id }: StoredDocument): number {
  return type === "include" ? members.size + Number(includesId && id === undefined) : Infinity;
}
