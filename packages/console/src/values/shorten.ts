import {
  Binary,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  toExact,
} from "@kvs/codec/internal";

/** What a list keeps of one value, in characters. A thousand of them stay below 100 MB. */
const CHARACTERS_MAX = 32_000;
const FIELDS_MAX = 300;
/** What a number, or the place of any value, counts as. */
const VALUE_CHARACTERS = 8;

export interface Shortened {
  readonly value: DocumentValue;
  /** Whether parts are missing. Each field of the outermost object gets its share, so that a long one does not hide the others. */
  readonly isCut: boolean;
}

/** A copy of bounded size. It shares nothing with the value, whose texts may be slices that keep a whole answer alive. */
export function shorten(whole: DocumentValue): Shortened {
  let room = CHARACTERS_MAX;
  let isCut = false;
  const cut = <T>(rest: T): T => {
    isCut = true;
    return rest;
  };
  const fitting = <T>(parts: readonly T[], keep: (part: T) => T): T[] => {
    const kept: T[] = [];
    for (const part of parts) {
      if (room <= 0) return cut(kept);
      kept.push(keep(part));
    }
    return kept;
  };
  const copy = (value: DocumentValue): DocumentValue => {
    const left = Math.max(room, 0);
    room -= VALUE_CHARACTERS;
    if (Array.isArray(value)) return fitting(value as DocumentValue[], copy);
    if (isDocument(value))
      return documentOf(
        fitting(
          entriesOf(value),
          ([name, each]) => [copy(name) as string, copy(each)] as [string, DocumentValue],
        ),
      );
    const content = value instanceof Binary ? value.bytes : value;
    if (typeof content !== "string" && !(content instanceof Uint8Array)) return value;
    room -= content.length;
    if (content.length <= left + FIELDS_MAX) return value;
    return cut(
      typeof content === "string"
        ? `${content.slice(0, left).toWellFormed()}…`
        : content.subarray(0, left),
    );
  };
  const first = copy(whole);
  if (!isCut || !isDocument(whole)) return { value: toExact(first), isCut };
  const fields = entriesOf(whole).slice(0, FIELDS_MAX);
  const shares = fields.map(([name, each]) => {
    room = Math.ceil(CHARACTERS_MAX / fields.length);
    return [name, copy(each)] as const;
  });
  return { value: toExact(documentOf(shares)), isCut };
}
