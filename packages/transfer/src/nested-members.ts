import {
  type AnyDocument,
  type DocumentValue,
  UnfitValue,
  documentOf,
  entriesOf,
} from "@kvs/codec/internal";
import { shellWord } from "./shell-word.ts";

/** A document that is being put together. It has a class of its own, since a value in JSON may be a Map, too. */
class Members extends Map<string, Members | DocumentValue> {}

/** Whether a column's name is a path such as `address.city`. `No.` and `max. load` are names. */
export function isPath(name: string): boolean {
  const parts = name.split(".");
  return parts.length > 1 && parts.every((part) => part !== "" && part === part.trim());
}

/**
 * A record of CSV whose columns `address.city` and `address.zip` have become members of `address`, where filters look for them.
 *
 * @throws {UnfitValue} if the record has a value for `address`, too.
 */
export function nestMembers(record: object): object {
  const entries = entriesOf(record as AnyDocument);
  if (!entries.some(([name]) => name.includes("."))) return record;
  const top = new Members();
  for (const [name, value] of entries) {
    const path = isPath(name) ? name.split(".") : [name];
    let members = top;
    for (const [at, part] of path.slice(0, -1).entries()) {
      const inner = members.get(part) ?? new Members();
      if (!(inner instanceof Members)) throw bothWays(path.slice(0, at + 1).join("."));
      members.set(part, inner);
      members = inner;
    }
    if (members.has(path.at(-1)!)) throw bothWays(name);
    members.set(path.at(-1)!, value);
  }
  return toDocument(top);
}

function toDocument(members: Members): AnyDocument {
  return documentOf(
    [...members].map(([name, value]): [string, DocumentValue] => [
      name,
      value instanceof Members ? toDocument(value) : value,
    ]),
  );
}

function bothWays(name: string): UnfitValue {
  return new UnfitValue(
    `the record has values both for ${name} and for fields nested in it; --rename ${shellWord(`${name}=NEW`)} keeps both`,
  );
}
