import type { AnyDocument } from "@kvs/codec";
import { parsePath } from "../../language/document-path.ts";
import { isArray } from "../../language/filter/value-kind.ts";
import {
  DOCUMENT_ENTRIES_MAX,
  type KeyedEntry,
  PAUSE,
  follow,
  refused,
  tooMany,
} from "../index-keys.ts";
import type { Index, IndexBase, IndexField, IndexLayout } from "../index-kind.ts";
import { TextFields, type WeightedText } from "./text-fields.ts";
import { addScores } from "./text-matcher.ts";
import { INSENSITIVE, isStopWord, termOf, wordsOf } from "./words.ts";

/** A compiled text index. `TERM_FIELD` stands among its `fields`. */
export interface TextIndex extends Index {
  readonly texts: TextFields;
}

/** Where the keys of a text index hold a term; in a unique one its score follows. No filter can name its path. */
export const TERM_FIELD: IndexField = { path: parsePath("$text"), order: 1 };

export function compileTextIndex(base: IndexBase): TextIndex {
  const texts = new TextFields(base.definition);
  const fields = base.definition.key
    .filter(([path]) => base.isUnique || path !== "_ftsx")
    .map(([path, order]) =>
      order === "text" ? TERM_FIELD : { path: parsePath(path), order: order as 1 | -1 },
    );
  const layout = { ...base, fields, isSparse: false };
  const members = [...fields.map(({ path }) => path.names[0]!), ...texts.members];
  return {
    ...layout,
    members: texts.isWildcard ? "all" : new Set(members),
    planner: undefined,
    entries: textEntries(layout, texts),
    texts,
  };
}

/** A document has one entry for each of its terms. */
function textEntries(index: IndexLayout, texts: TextFields): Index["entries"] {
  const place = index.fields.indexOf(TERM_FIELD);
  return function* (members, idKey, flags, keys) {
    const values = index.fields.map(({ path }) => follow(members, path.names, 0).value);
    values.fill(undefined, place, place + (index.isUnique ? 2 : 1));
    if (values.some(isArray))
      throw refused(
        index,
        members,
        "the non-text fields of a text index must not contain an array",
        201,
      );
    const scores = new Map<string, number>();
    for (const each of texts.textsOf(members)) {
      yield PAUSE;
      if (each !== undefined) yield* addTerms(scores, each, index, members);
    }
    for (const [term, score] of scores) {
      const own = values.with(place, term);
      if (index.isUnique) own[place + 1] = score;
      yield keys.entry(index, own, idKey, flags, false);
    }
  };
}

/** Adds the terms of a text, and gives `PAUSE` meanwhile. Only a unique index needs their scores. */
function* addTerms(
  scores: Map<string, number>,
  each: WeightedText,
  index: IndexLayout,
  members: AnyDocument,
): Iterable<KeyedEntry> {
  const counts = new Map<string, number>();
  let total = 0;
  for (const word of wordsOf(each.text, each.language)) {
    if (word === undefined) yield PAUSE;
    if (word === undefined || isStopWord(word, each.language)) continue;
    const term = termOf(word, each.language, INSENSITIVE);
    if (term === "") continue;
    total++;
    counts.set(term, (counts.get(term) ?? 0) + 1);
    if (!scores.has(term)) scores.set(term, 0);
    if (scores.size > DOCUMENT_ENTRIES_MAX) throw tooMany(index, members);
  }
  if (index.isUnique) addScores(scores, each, counts, total);
}
