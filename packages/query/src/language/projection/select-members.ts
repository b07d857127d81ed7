/**
 * Applies a projection that computes nothing to a stored document. Members that it leaves out are never decoded, and an
 * inclusion stops at the last member that it names.
 */
import {
  type DocumentObject,
  type DocumentValue,
  MemberWalk,
  setMember,
} from "@kvs/codec/internal";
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

/** What remains of an `_id` that is stored apart from the document. */
export function selectedId(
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
