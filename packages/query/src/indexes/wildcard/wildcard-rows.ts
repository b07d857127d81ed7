/**
 * The rows of a wildcard index. They are those of index-rows.ts, with two fields in the place of the wildcard.
 *
 *   entry            leading fields, path, value, trailing fields, id
 *   document entry   leading fields, null, null,  trailing fields, id      only if there are leading fields
 *   multikey flag    00 04, the value key of `path`                        some document has had an array at this path
 *
 * 1. A path is names joined by dots. It has no positions: the members of the objects in the array `a` lie at `a.name`.
 *    A path of more than 64 characters is stored as its digest, which leaves room for the value.
 * 2. Each selected path that a document has gets at least one entry, and no other path gets any.
 * 3. An array gives an entry for each element, or `EMPTY_ARRAY`. An array within an array is one element, and is not entered.
 * 4. `SOME_OBJECT` stands for any object that has members, and `SOME_ARRAY` for any array within an array that has elements.
 * 5. A member that no filter can name is left out with all that it holds: its name is empty or has a dot, or its path has
 *    more than 1,024 characters.
 * 6. Each document has one document entry, so the index also serves conditions on its leading fields alone.
 *
 * Format: docs/formats/index-rows.md.
 */
import { type DocumentValue, digestOf, encodeValueKey } from "@kvs/codec/internal";
import { parsePath } from "../../language/document-path.ts";
import { rowKey } from "../../rows/rows.ts";
import type { IndexBase, IndexField, IndexLayout } from "../index-kind.ts";
import { type Selection, isWildcardField, selectionOf } from "./wildcard-definition.ts";

export interface WildcardLayout extends IndexLayout {
  /** The place of the path among the `fields`. The value follows it. */
  readonly pathField: number;
  readonly selection: Selection;
}

export const SOME_OBJECT: DocumentValue = { "": null };
export const SOME_ARRAY: DocumentValue = [null];

/** The stored entries depend on this limit, so it stays even if filters come to take longer paths. */
export const INDEXED_PATH_CHARACTERS_MAX = 1024;
const PLAIN_PATH_CHARACTERS_MAX = 64;

/** `explain` shows it under the name that MongoDB gives it. */
const PATH_FIELD: IndexField = { path: parsePath("$_path"), order: 1, ignoresCollation: true };

export function wildcardLayout(base: IndexBase): WildcardLayout {
  const { key } = base.definition;
  const pathField = key.findIndex(isWildcardField);
  const fields = key.flatMap(([path, order], at) =>
    at === pathField
      ? [PATH_FIELD, { path: parsePath("$_value"), order } as IndexField]
      : ({ path: parsePath(path), order } as IndexField),
  );
  return { ...base, fields, isSparse: false, pathField, selection: selectionOf(base.definition) };
}

/** What the entries of a path hold in their path field, by rule 1. */
export function storedPath(path: string): DocumentValue {
  return path.length > PLAIN_PATH_CHARACTERS_MAX ? digestOf(encodeValueKey(path)) : path;
}

export function pathMultikeyFlag({ space }: WildcardLayout, path: string): Uint8Array {
  return rowKey(space, Uint8Array.of(0, 4, ...encodeValueKey(storedPath(path))));
}
