/** Filters that rewrite a text before it is split. Offsets of tokens still point into the original. */
import { type Sliced } from "@kvs/env";
import { clusterEnd } from "./characters.ts";
import { composed, lowerCase, normalized } from "./folding.ts";
import { type CharacterFilter, type Rewritten, SLICE_CHARACTERS } from "./pipeline.ts";

/** What replaces the text from the current place up to `end`. */
interface Replacement {
  readonly end: number;
  readonly by: string;
}

/** Replaces the longest key that begins at each place. */
export function mappingFilter(mappings: ReadonlyMap<string, string>): CharacterFilter {
  const forms = new Map<string, string>();
  for (const [key, value] of mappings)
    forms.set(normalized(key, "NFD"), value).set(composed(key), value);
  const firsts = new Set(Array.from(forms.keys(), (key) => key.charCodeAt(0)));
  const lengths = [...new Set(Array.from(forms.keys(), ({ length }) => length))].toSorted(
    (left, right) => right - left,
  );
  return (text) =>
    rewrite(text, (at) => {
      if (!firsts.has(text.charCodeAt(at))) return undefined;
      for (const length of lengths) {
        const end = at + length;
        const by = end <= text.length ? forms.get(text.slice(at, end)) : undefined;
        // The key "e" does not match the beginning of a decomposed "é".
        if (by !== undefined && clusterEnd(text, end - 1) === end) return { end, by };
      }
      return undefined;
    });
}

/** Folds case, width and ligatures, and keeps accents. */
export const compatibilityFilter: CharacterFilter = (text) => {
  let done = 0;
  return rewrite(text, (at) => {
    if (at < done) return undefined;
    done = clusterEnd(text, at);
    const cluster = text.slice(at, done);
    const by = lowerCase(normalized(cluster, "NFKC")).replaceAll("ς", "σ").replaceAll("ß", "ss");
    return by === cluster ? undefined : { end: done, by };
  });
};

/** Tags that may stand within a word. Any other tag separates words. */
const INLINE_TAG =
  /^(?:a|abbr|acronym|b|basefont|bdo|big|cite|code|dfn|em|font|i|img|input|kbd|label|mark|q|s|samp|select|small|span|strike|strong|sub|sup|textarea|tt|u|var)$/;
const TAG_START = /<(?:!--|[!?]|\/?([a-z][\w:-]{0,63})(?=[\s/>]))/iy;
const ENTITY = /&(?:#(\d{1,7})|#x([\da-f]{1,6})|([a-z]\w{1,7}));/iy;

/** Removes tags, comments, scripts and styles, and decodes character references. */
export function htmlFilter(keptTags: ReadonlySet<string>): CharacterFilter {
  return (text) => {
    /** Without this, a text with many beginnings of tags and no end would be searched once for each. */
    const absent = new Set<string>();
    const behind = (closer: string, from: number): number | undefined => {
      if (absent.has(closer)) return undefined;
      const search = new RegExp(closer, "gi");
      search.lastIndex = from;
      if (search.test(text)) return search.lastIndex;
      absent.add(closer);
      return undefined;
    };
    return rewrite(text, (at) => {
      if (text[at] === "&") return entityAt(text, at);
      const tag = text[at] === "<" ? tagAt(text, at) : undefined;
      if (tag === undefined || keptTags.has(tag.name)) return undefined;
      const end = behind(tag.closer, at + 2);
      if (end === undefined) return undefined;
      return { end, by: tag.name === "" || INLINE_TAG.test(tag.name) ? "" : "\n" };
    });
  };
}

/** A comment or a declaration has the name "". `closer` is a pattern for the end of what is removed. */
function tagAt(text: string, at: number): { name: string; closer: string } | undefined {
  TAG_START.lastIndex = at;
  const match = TAG_START.exec(text);
  if (match === null) return undefined;
  const name = match[1]?.toLowerCase() ?? "";
  if (match[0] === "<!--") return { name, closer: "-->" };
  const hidesContent = (name === "script" || name === "style") && text[at + 1] !== "/";
  return { name, closer: hidesContent ? `</${name}\\s{0,9}>` : ">" };
}

function entityAt(text: string, at: number): Replacement | undefined {
  ENTITY.lastIndex = at;
  const [all, decimal, hex, name] = ENTITY.exec(text) ?? [];
  if (all === undefined) return undefined;
  const point = decimal === undefined ? Number.parseInt(hex ?? "", 16) : Number(decimal);
  const by = point <= 0x10_ff_ff ? String.fromCodePoint(point) : namedCharacter(name ?? "");
  return by === undefined ? undefined : { end: at + all.length, by };
}

/** Each group is a character and its name. */
const NAMED =
  "&amp <lt >gt \"quot 'apos \u00adshy ßszlig æaelig ÆAElig œoelig ŒOElig øoslash ØOslash ðeth ÐETH þthorn ÞTHORN ‘lsquo ’rsquo " +
  "‚sbquo “ldquo ”rdquo „bdquo «laquo »raquo –ndash —mdash …hellip •bull ·middot ©copy ®reg ™trade €euro £pound ¥yen ¢cent " +
  "§sect ¶para °deg ±plusmn ×times ÷divide µmicro ¡iexcl ¿iquest ½frac12 ¼frac14 ¾frac34 ²sup2 ³sup3 ←larr →rarr " +
  "\u0300grave \u0301acute \u0302circ \u0303tilde \u0308uml \u030aring \u030ccaron \u0327cedil";
const NAMED_CHARACTERS = new Map(NAMED.split(" ").map((group) => [group.slice(1), group[0]!]));

/** The name of an accented letter is the letter and the name of its accent, as in `eacute`. */
function namedCharacter(name: string): string | undefined {
  if (/^(?:nb|en|em|thin)sp$/.test(name)) return " ";
  const accent = NAMED_CHARACTERS.get(name.slice(1)) ?? "";
  return (
    NAMED_CHARACTERS.get(name) ??
    (/[\u0300-\u0327]/.test(accent) ? composed(name[0]! + accent) : undefined)
  );
}

/** Replacements may make a text this many times as long, and a short one by `SLICE_CHARACTERS`. The rest is left out. */
export const TEXT_GROWTH_MAX = 4;

function* rewrite(
  text: string,
  replacementAt: (at: number) => Replacement | undefined,
): Sliced<Rewritten> {
  const offsets = new OffsetMap();
  const slices: string[] = [];
  const parts: string[] = [];
  let copied = 0;
  let growth = 0;
  for (let at = 0, pauseAt = SLICE_CHARACTERS; at < text.length;) {
    if (at >= pauseAt) {
      slices.push(parts.splice(0).join(""));
      pauseAt = at + SLICE_CHARACTERS;
      yield;
    }
    const replacement = replacementAt(at);
    if (replacement === undefined) {
      at++;
      continue;
    }
    const { end, by } = replacement;
    parts.push(text.slice(copied, at), by);
    if (by.length !== end - at) offsets.add(at + growth, by.length, at, end);
    growth += by.length - (end - at);
    at = copied = end;
    if (growth > TEXT_GROWTH_MAX * text.length + SLICE_CHARACTERS) at = copied = text.length;
  }
  return {
    text: [...slices, ...parts, text.slice(copied)].join(""),
    startOf: (start) => offsets.sourceOf(start, false),
    endOf: (end) => offsets.sourceOf(end - 1, true),
  };
}

/** The replacements that changed the length, each as four numbers: its start and end in the result, and those in the original. */
class OffsetMap {
  #numbers = new Uint32Array(16);
  #count = 0;

  add(start: number, length: number, sourceStart: number, sourceEnd: number): void {
    if (4 * this.#count === this.#numbers.length) {
      const larger = new Uint32Array(2 * this.#numbers.length);
      larger.set(this.#numbers);
      this.#numbers = larger;
    }
    this.#numbers.set([start, start + length, sourceStart, sourceEnd], 4 * this.#count++);
  }

  /** Where the origin of the character at `at` begins, or where it ends. */
  sourceOf(at: number, isEnd: boolean): number {
    const numbers = this.#numbers;
    let [low, high] = [0, this.#count];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (numbers[4 * middle]! <= at) low = middle + 1;
      else high = middle;
    }
    const base = 4 * (low - 1);
    if (low > 0 && at < numbers[base + 1]!) return numbers[base + (isEnd ? 3 : 2)]!;
    return (low === 0 ? at : numbers[base + 3]! + at - numbers[base + 1]!) + (isEnd ? 1 : 0);
  }
}
