/** What may be typed next in a filter, a sort, a document or a stage. */
import { type BsonType, type DocumentValue, bsonTypeOf, entriesIn } from "@kvs/codec/internal";
import { printName } from "./print-value.ts";
import { CONSTRUCTORS } from "./read-value.ts";

/** The paths that some documents have, with the types found there, in the order in which they first appear. */
export type Fields = ReadonlyMap<string, ReadonlySet<BsonType>>;

/** Documents that use their names as keys would have a field for each key. */
const FIELDS_MAX = 1000;
const DEPTH_MAX = 5;
const ELEMENTS_SEEN = 10;

export function fieldsOf(documents: readonly DocumentValue[]): Fields {
  const fields = new Map<string, Set<BsonType>>();
  const note = (value: DocumentValue, prefix: string, depth: number): void => {
    if (depth >= DEPTH_MAX) return;
    if (Array.isArray(value))
      for (const each of value.slice(0, ELEMENTS_SEEN))
        note(each as DocumentValue, prefix, depth + 1);
    for (const [name, member] of entriesIn(value)) {
      const path = prefix + name;
      if (!fields.has(path) && fields.size >= FIELDS_MAX) continue;
      fields.set(path, (fields.get(path) ?? new Set<BsonType>()).add(bsonTypeOf(member)));
      note(member, `${path}.`, depth + 1);
    }
  };
  for (const document of documents) note(document, "", 0);
  return fields;
}

export const FILTER_OPERATORS: readonly string[] =
  "$eq $ne $gt $gte $lt $lte $in $nin $exists $type $regex $options $not $all $elemMatch $size $mod $and $or $nor $expr $text $search $jsonSchema $near $nearSphere $geoWithin $geoIntersects $geometry $minDistance $maxDistance".split(
    " ",
  );

export interface Suggestion {
  /** What the typed characters are compared with. */
  readonly label: string;
  readonly detail: string;
  /** What takes their place. */
  readonly apply: string;
}

export interface Vocabulary {
  readonly fields?: Fields | undefined;
  /** Names that begin with `$`. */
  readonly operators?: readonly string[] | undefined;
}

/** A complete text, an open one, a sign of the structure, or a word. */
const TOKEN = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|["'].*$|[{}[\](),:]|[\p{L}\p{N}_$.]+/gsu;

/** The suggestions for the end of a text, and how many of its last characters they replace. */
export function suggestionsAt(
  before: string,
  { fields = new Map(), operators = [] }: Vocabulary,
): { readonly typed: number; readonly suggestions: readonly Suggestion[] } {
  const { tokens, word, isInText } = splitEnd(before);
  const paths = (prefix: string, spell: (path: string) => string): Suggestion[] =>
    [...fields].map(([path, types]) => ({
      label: prefix + path,
      detail: [...types].join(", "),
      apply: spell(prefix + path),
    }));
  const answer = (suggestions: Suggestion[]): ReturnType<typeof suggestionsAt> => ({
    typed: word.length,
    suggestions,
  });

  if (isAtName(tokens)) {
    const spell = (name: string): string =>
      isInText ? withinQuotes(name) : `${printName(name)}: `;
    return answer([
      ...paths("", spell),
      ...operators.map((label) => ({ label, detail: "", apply: spell(label) })),
    ]);
  }
  if (isInText) return answer(word.startsWith("$") ? paths("$", withinQuotes) : []);
  if (!/^[A-Za-z]/.test(word)) return answer([]);
  return answer(
    [...CONSTRUCTORS].map(([label, [, example]]) => ({
      label,
      detail: `(${example})`,
      apply: `${label}(`,
    })),
  );
}

/** The word or the open text that is being typed, and the tokens before it. */
function splitEnd(before: string): { tokens: string[]; word: string; isInText: boolean } {
  const tokens: string[] = before.match(TOKEN) ?? [];
  const last = tokens.at(-1) ?? "";
  const isInText = /^["']/.test(last) && !/^(["'])(?:(?!\1)[^\\]|\\.)*\1$/s.test(last);
  const isInWord = /^[\p{L}\p{N}_$.]/u.test(last) && before.endsWith(last);
  const word = isInText || isInWord ? tokens.pop()!.slice(isInText ? 1 : 0) : "";
  return { tokens, word, isInText };
}

function withinQuotes(text: string): string {
  return JSON.stringify(text).slice(1, -1);
}

/** A filter may lack its outermost braces. */
function isAtName(tokens: readonly string[]): boolean {
  const open: string[] = [];
  for (const token of tokens) {
    if (/^[{[(]$/.test(token)) open.push(token);
    else if (/^[}\])]$/.test(token)) open.pop();
  }
  return (open.at(-1) ?? "{") === "{" && ["{", ","].includes(tokens.at(-1) ?? "{");
}
