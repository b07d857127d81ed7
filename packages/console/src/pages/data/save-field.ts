import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  memberOf,
} from "@kvs/codec/internal";
import { isApiError } from "../../api/api-error.ts";
import { areSame } from "../../values/changes.ts";
import { type Stored, type Versioned } from "./stored.ts";

/** After so many races that other writers have won, the user is told. */
const ATTEMPTS_MAX = 5;

/** `undefined` stands for a field that is absent. */
export interface FieldChange {
  readonly field: string;
  /** The value that the user has seen. */
  readonly before: DocumentValue | undefined;
  readonly after: DocumentValue | undefined;
}

export type FieldOutcome =
  | { readonly type: "saved" }
  | { readonly type: "conflict"; readonly theirs: DocumentValue | undefined };

/**
 * Changes one field if it still has the value that the user has seen, and keeps what other writers did to the other fields.
 *
 * It replaces the document at the version that it has read. `$set` would take a name with a dot for a path, and a filter on the old
 * value would miss a change that compares as equal, such as one of case under a collation.
 */
export async function saveField(stored: Stored, change: FieldChange): Promise<FieldOutcome> {
  const { field, before, after } = change;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const base = await readExisting(stored);
    const theirs = memberOf(base.value, field);
    // An earlier attempt may have been applied although its answer was lost.
    if (areSame(theirs, after)) return { type: "saved" };
    if (!areSame(theirs, before)) return { type: "conflict", theirs };
    const fields = new Map(entriesOf(base.value));
    if (after === undefined) fields.delete(field);
    else fields.set(field, after);
    try {
      await stored.write(documentOf([...fields]), base);
      return { type: "saved" };
    } catch (error) {
      if (!isApiError(error, "VERSION_MISMATCH")) throw error;
    }
  }
  throw new Error(
    "nothing was saved, because other clients keep changing the document; " +
      "try again, or select the row and update it with $set",
  );
}

/** @throws {Error} if the document is gone. */
export async function readExisting(stored: Stored): Promise<Versioned & { value: AnyDocument }> {
  const found = await stored.read();
  if (found === undefined)
    throw new Error("another client has deleted the document, so it cannot be changed");
  return { ...found, value: found.value as AnyDocument };
}
