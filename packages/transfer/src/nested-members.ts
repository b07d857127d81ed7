/** Columns such as `address.city` and `tags[0]`, which name a place inside a document. */
import {
  type AnyDocument,
  type DocumentValue,
  UnfitValue,
  documentOf,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { shellWord } from "./shell-word.ts";

/** The names of fields, and the positions in lists, that lead to a value. */
export type Path = readonly (string | number)[];

/** A document or list that is being put together. It has a class of its own, since a value in JSON may be a Map, too. */
class Members extends Map<string | number, Members | DocumentValue> {}

const POSITION = /^(?:0|[1-9]\d*)$/;

/**
 * The paths of a file's columns. `No.` and `max. load` are plain names. Numbers are positions, as in
 * Compass's `tags[0]` and mongoexport's `tags.0`, if they count from 0 without a gap: `sales.2026` is a field.
 */
export function pathsOf(names: readonly string[]): Path[] {
  const split = names.map(partsOf);
  const children = new Map<string, Set<string>>();
  for (const parts of split) {
    for (let at = 1; at < parts.length; at++) {
      const parent = parts.slice(0, at).join(".");
      children.set(parent, (children.get(parent) ?? new Set<string>()).add(parts[at]!));
    }
  }
  const lists = new Set(
    [...children].flatMap(([parent, keys]) =>
      [...keys].every((key) => POSITION.test(key) && Number(key) < keys.size) ? parent : [],
    ),
  );
  return split.map((parts, column) => {
    const path = parts.map((part, at) =>
      at > 0 && lists.has(parts.slice(0, at).join(".")) ? Number(part) : part,
    );
    return path.some((part) => typeof part === "number") ? path : dottedPartsOf(names[column]!);
  });
}

function partsOf(name: string): string[] {
  const parts = dottedPartsOf(name.replaceAll(/\[(\d+)\](?=$|[.[])/g, ".$1"));
  return parts.length > 1 ? parts : [name];
}

function dottedPartsOf(name: string): string[] {
  const parts = name.split(".");
  return parts.every((part) => part !== "" && part === part.trim()) ? parts : [name];
}

/** The values of a document that an export gives a column each. Lists and empty objects count as one value. */
export function* valuesOf(
  document: AnyDocument,
  parent: readonly string[] = [],
): Generator<[path: string[], value: DocumentValue]> {
  for (const [name, value] of entriesOf(document)) {
    if (isDocument(value) && entriesOf(value).length > 0) yield* valuesOf(value, [...parent, name]);
    else yield [[...parent, name], value];
  }
}

/**
 * The document that has each value at its path. A position without a value becomes `null`, unless it
 * is at the end of its list.
 *
 * @throws {UnfitValue} if two values have the same path, or one would lie inside another.
 */
export function nestMembers(values: Iterable<readonly [Path, DocumentValue]>): AnyDocument {
  const top = new Members();
  for (const [path, value] of values) {
    let members = top;
    for (let at = 0; at < path.length - 1; at++) {
      if (!members.has(path[at]!)) members.set(path[at]!, new Members());
      const inner = members.get(path[at]!);
      if (!(inner instanceof Members)) throw bothWays(path.slice(0, at + 1).join("."));
      members = inner;
    }
    const other = members.get(path.at(-1)!);
    if (other instanceof Members) throw bothWays(path.join("."));
    if (other !== undefined) throw new UnfitValue(`two fields would be named ${path.join(".")}`);
    members.set(path.at(-1)!, value);
  }
  return toValue(top) as AnyDocument;
}

function toValue(members: Members | DocumentValue): DocumentValue {
  if (!(members instanceof Members)) return members;
  const keys = [...members.keys()];
  if (keys.length === 0 || !keys.every((key) => typeof key === "number"))
    return documentOf(keys.map((key) => [String(key), toValue(members.get(key)!)]));
  const length = keys.reduce((most, key) => Math.max(most, key)) + 1;
  return Array.from({ length }, (_, at) => toValue(members.get(at) ?? null));
}

function bothWays(name: string): UnfitValue {
  return new UnfitValue(
    `the record has values both for ${name} and for fields nested in it; --rename ${shellWord(`${name}=NEW`)} keeps both`,
  );
}
