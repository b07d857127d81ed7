import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  documentOf,
  entriesOf,
} from "@kvs/codec/internal";
import { isArray, isObject } from "../filter/value-kind.ts";
import { type Projection, type ProjectionTree } from "./parse-projection.ts";

/**
 * The document as `projection` gives it: a new object, its members in the order of the document.
 * Values that are given whole are shared with the document. A projection that computes needs an exact document.
 *
 * A path goes on in every element of the arrays that it meets, nested ones too. Where it goes on
 * but the value has no members, an inclusion leaves the value out and an exclusion keeps it. Parts
 * that are digits are names, never positions.
 *
 * Source: MongoDB, src/mongo/db/exec/projection_node.cpp.
 */
export function applyProjection(projection: Projection, document: DocumentObject): DocumentObject;
export function applyProjection(projection: Projection, document: AnyDocument): AnyDocument;
export function applyProjection(projection: Projection, document: AnyDocument): AnyDocument {
  const { computed, type, members, includesId } = projection;
  if (computed !== undefined)
    return computed.apply(document, applyProjection(computed.selection, document));
  return projectMembers(document, members, type === "include", includesId);
}

/** @param includesId Only at the top. */
function projectMembers(
  document: AnyDocument,
  tree: ProjectionTree,
  isInclusion: boolean,
  includesId?: boolean,
): AnyDocument {
  const kept: [string, DocumentValue][] = [];
  for (const entry of entriesOf(document)) {
    const [name, value] = entry;
    const branch = tree.get(name);
    if (branch === undefined || branch === "all") {
      if (isKept(name, branch, isInclusion, includesId)) kept.push(entry);
    } else {
      const part = projectValue(value, branch, isInclusion);
      if (part !== undefined) kept.push([name, part]);
    }
  }
  return documentOf(kept);
}

/** Whether a member stays as a whole. */
export function isKept(
  name: string,
  branch: "all" | undefined,
  isInclusion: boolean,
  includesId: boolean | undefined,
): boolean {
  if (name === "_id" && branch === undefined && includesId !== undefined) return includesId;
  return (branch === "all") === isInclusion;
}

/** The part of a value beneath which the projection names members, or `undefined` for none of it. */
export function projectValue(
  value: DocumentValue,
  tree: ProjectionTree,
  isInclusion: boolean,
): DocumentValue | undefined {
  if (isArray(value)) {
    return value
      .map((element) => projectValue(element, tree, isInclusion))
      .filter((element) => element !== undefined);
  }
  if (!isObject(value)) return isInclusion && tree.hasComputed !== true ? undefined : value;
  return projectMembers(value, tree, isInclusion);
}
