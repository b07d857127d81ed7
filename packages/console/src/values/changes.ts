/** What differs between two values, field by field, and how the changes of two writers combine. Types and order count. */
import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
  toJson,
} from "@kvs/codec/internal";
import { isVector } from "./vectors.ts";

/** A vector in which more numbers differ is one change, so that it does not bury those of other fields. */
const VECTOR_CHANGES_MAX = 8;

type Found = DocumentValue | undefined;

export interface Change {
  /** Names and positions from the outermost value on. */
  readonly path: readonly string[];
  /** Absent for a field that was added. */
  readonly before: Found;
  /** Absent for a field that was removed. */
  readonly after: Found;
  /** Whether the fields of the object at `path` have another order. `before` and `after` then list their names. */
  readonly isOrder?: true;
}

export function changesOf(before: Found, after: Found, path: readonly string[] = []): Change[] {
  if (isDocument(before) && isDocument(after)) {
    const [old, fresh] = [namesOf(before), namesOf(after)];
    const changes = [...new Set([...old, ...fresh])].flatMap((name) =>
      changesOf(memberOf(before, name), memberOf(after, name), [...path, name]),
    );
    if (haveSameOrder(before, after)) return changes;
    return [...changes, { path, before: old, after: fresh, isOrder: true }];
  }
  if (Array.isArray(before) && Array.isArray(after)) {
    const changes = changesOfLists(before, after, path);
    if (changes.length <= VECTOR_CHANGES_MAX || !isVector(before) || !isVector(after))
      return changes;
  }
  return areSame(before, after) ? [] : [{ path, before, after }];
}

/** The common end is left out first, so that an element which is inserted or removed is one change. */
function changesOfLists(
  before: readonly DocumentValue[],
  after: readonly DocumentValue[],
  path: readonly string[],
): Change[] {
  let common = 0;
  const commonMax = Math.min(before.length, after.length);
  while (common < commonMax && areSame(before.at(-1 - common), after.at(-1 - common))) common++;
  const [old, fresh] = [before, after].map((list) => list.slice(0, list.length - common));
  return Array.from({ length: Math.max(old!.length, fresh!.length) }, (_, at) =>
    changesOf(old![at], fresh![at], [...path, String(at)]),
  ).flat();
}

export interface Merged {
  readonly value: DocumentValue;
  /** The paths that both writers changed in different ways. There `value` has mine. */
  readonly conflicts: readonly string[];
}

/** Makes my changes of `base` in the version that another writer has made of it. A list counts as one value. */
export function merge(base: DocumentValue, mine: DocumentValue, theirs: DocumentValue): Merged {
  const conflicts: string[] = [];
  const combine = (old: Found, own: Found, other: Found, path: readonly string[]): Found => {
    if (areSame(old, own)) return other;
    if (areSame(old, other) || areSame(own, other)) return own;
    if (!isDocument(old) || !isDocument(own) || !isDocument(other)) {
      conflicts.push(path.join("."));
      return own;
    }
    const [first, second] = haveSameOrder(old, own) ? [other, own] : [own, other];
    const members = [...new Set([...namesOf(first), ...namesOf(second)])].flatMap((name) => {
      const member = combine(memberOf(old, name), memberOf(own, name), memberOf(other, name), [
        ...path,
        name,
      ]);
      return member === undefined ? [] : [[name, member] as const];
    });
    return documentOf(members);
  };
  return { value: combine(base, mine, theirs, [])!, conflicts };
}

function namesOf(document: AnyDocument): string[] {
  return entriesOf(document).map(([name]) => name);
}

/** Of the fields that both have. */
function haveSameOrder(first: AnyDocument, second: AnyDocument): boolean {
  const others = namesOf(second).filter((name) => memberOf(first, name) !== undefined);
  return namesOf(first)
    .filter((name) => memberOf(second, name) !== undefined)
    .every((name, at) => name === others[at]);
}

export function areSame(first: Found, second: Found): boolean {
  if (first === undefined || second === undefined) return first === second;
  return Object.is(first, second) || toJson(first, "canonical") === toJson(second, "canonical");
}
