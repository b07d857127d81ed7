/**
 * Collations with MongoDB's options, as sort keys: step 3 of the Unicode Collation Algorithm (UTS #10), with the
 * parameters of UTS #35, part 5.
 *
 *   key   primaries [01 secondaries] [01 cases] [01 tertiaries] [01 quaternaries] [01 the normalized text]
 *
 * 1. The key of a text never changes, since indexes store it.
 * 2. Keys that agree in the levels before have as many weights in the next. So the least weight, U+0002, is left out
 *    at the end of a level, and the key of a text in lower-case ASCII is hardly longer than the text.
 *
 * The weights come from a fixed copy of CLDR 41's root table (Unicode 14). `Intl.Collator` gives no keys, and its order
 * changes with the ICU in Node.js. Newer characters sort by code point after all others, and a locale without rules here is
 * refused. A newer table would need a new collation version, and indexes would have to be rebuilt.
 */
import {
  type DocumentObject,
  type DocumentValue,
  chunksOf,
  documentOf,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { closestName, describeValue, quote } from "@kvs/env/internal";
import { queryError } from "../query-error.ts";
import { LOCALES, type Locale, ROOT } from "./locales.ts";
import {
  COMMON_SECONDARY,
  COMMON_TERTIARY,
  type Element,
  ROOM,
  WeightTable,
} from "./weight-table.ts";

/** An order of texts other than that of their bytes. */
export interface Collation {
  /** The locale, and each option that differs from the locale's default. `parseCollation` takes them. */
  readonly options: DocumentObject;
  /** Collations with equal ids give equal keys. */
  readonly id: string;
  /** A well-formed text. Keys compare by code point as the texts do under the collation. */
  key(text: string): string;
}

/** Characters of a text that are collated; the rest compares by code point. Making a key cannot pause. */
export const COLLATED_CHARACTERS_MAX = 8192;

/** What collating costs for each byte, in plain conditions. */
export const COLLATION_COST = 16;

/**
 * Checks the option `collation`. `undefined`, `{}` and the locale `simple` give `undefined`: texts compare by their bytes.
 *
 * @throws {KvsError} `QUERY_BAD_OPERAND`; `QUERY_UNSUPPORTED` for a locale whose rules are not here.
 */
export function parseCollation(options: unknown): Collation | undefined {
  if (options === undefined) return undefined;
  const given = checkedOptions(options);
  const name = given.get("locale");
  if (given.size === 0 || name === "simple") return undefined;
  if (typeof name !== "string")
    throw badCollation("locale", 'this option is required, for example locale: "en"', 40_414);
  const locale = LOCALES.get(name);
  if (locale === undefined) throw unknownLocale(name);
  const defaults: Settings = { ...DEFAULTS, ...locale.defaults };
  const changed = (Object.keys(DEFAULTS) as (keyof Settings)[])
    .filter((option) => given.has(option) && given.get(option) !== defaults[option])
    .map((option) => [option, given.get(option)] as const);
  const changes: DocumentObject = Object.fromEntries(changed);
  const settings: Settings = { ...defaults, ...changes };
  refuseIdleOptions(settings, given);
  const order = locale === ROOT ? "root" : name;
  let last = { text: "", key: "" }; // the conditions of a filter often ask about the same text
  return {
    options: { locale: name, ...changes },
    id: [order, ...changed.map(([option, value]) => `${option}=${value as string}`)].join(" "),
    key(text) {
      if (text !== last.text || text === "")
        last = { text, key: keyOf(text, tableOf(locale), settings) };
      return last.key;
    },
  };
}

/** A value with each text in it replaced by its key. Names stay, as in MongoDB. Without a collation, the value itself. */
export function collate(value: DocumentValue, collation: Collation | undefined): DocumentValue {
  if (collation === undefined) return value;
  if (typeof value === "string") return collation.key(value);
  if (Array.isArray(value)) {
    return chunksOf(value).flatMap((chunk) => chunk.map((element) => collate(element, collation)));
  }
  if (!isDocument(value)) return value;
  return documentOf(entriesOf(value).map(([name, member]) => [name, collate(member, collation)]));
}

interface Settings {
  readonly strength: number;
  readonly caseLevel: boolean;
  readonly caseFirst: string;
  readonly numericOrdering: boolean;
  readonly alternate: string;
  readonly maxVariable: string;
  readonly backwards: boolean;
}

const DEFAULTS: Settings = {
  strength: 3,
  caseLevel: false,
  caseFirst: "off",
  numericOrdering: false,
  alternate: "non-ignorable",
  maxVariable: "punct",
  backwards: false,
};

/** Texts are always normalized. `version` is what MongoDB lists with an index, and is taken so that such a list can be replayed. */
const CHOICES: ReadonlyMap<string, readonly DocumentValue[]> = new Map<string, DocumentValue[]>([
  ["strength", [1, 2, 3, 4, 5]],
  ["caseLevel", [true, false]],
  ["caseFirst", ["upper", "lower", "off"]],
  ["numericOrdering", [true, false]],
  ["alternate", ["non-ignorable", "shifted"]],
  ["maxVariable", ["punct", "space"]],
  ["backwards", [true, false]],
  ["normalization", [true, false]],
  ["version", ["57.1"]],
]);

function checkedOptions(options: unknown): ReadonlyMap<string, DocumentValue> {
  if (!isDocument(options)) {
    const message =
      'at collation: must be an object such as {locale: "en", ' +
      `strength: 2}, but got ${describeValue(options)}`;
    throw queryError("QUERY_BAD_OPERAND", message, { mongoCode: 14 });
  }
  const given = new Map<string, DocumentValue>();
  for (const [name, raw] of options instanceof Map ? options : Object.entries(options)) {
    const value: unknown = name === "strength" && isWrappedNumber(raw) ? Number(String(raw)) : raw;
    const choices = CHOICES.get(name);
    if (name === "locale") {
      if (typeof value !== "string")
        throw badCollation(
          name,
          `must be a string such as "en", but got ${describeValue(value)}`,
          14,
        );
    } else if (choices === undefined) {
      const known = ["locale", ...CHOICES.keys()];
      const nearest = closestName(name, known);
      const advice =
        nearest === undefined ? `expected one of ${known.join(", ")}` : `did you mean ${nearest}?`;
      throw badCollation(name, `unknown option; ${advice}`, 40_415);
    } else if (!choices.includes(value as DocumentValue)) {
      const shown = choices.map((choice) => JSON.stringify(choice)).join(", ");
      throw badCollation(
        name,
        `must be one of ${shown}, but got ${describeValue(value)}`,
        typeof value === typeof choices[0] ? 2 : 14,
      );
    }
    given.set(name, value as DocumentValue);
  }
  return given;
}

function isWrappedNumber(value: unknown): value is { toString(): string } {
  return (
    typeof value === "bigint" ||
    (typeof value === "object" && value !== null && "_bsontype" in value)
  );
}

/** MongoDB refuses them too: the option would change nothing. */
function refuseIdleOptions(settings: Settings, given: ReadonlyMap<string, unknown>): void {
  const { strength, backwards, caseFirst, caseLevel } = settings;
  if (given.has("backwards") && backwards && strength === 1) {
    throw badCollation(
      "backwards",
      "has no effect at strength 1, which ignores accents; use a higher strength",
    );
  }
  if (given.has("caseFirst") && caseFirst !== "off" && strength < 3 && !caseLevel) {
    throw badCollation(
      "caseFirst",
      "has no effect at strength 1 or 2, which ignore case; use strength 3, or set caseLevel",
    );
  }
}

function badCollation(name: string, problem: string, mongoCode = 2): Error {
  return queryError("QUERY_BAD_OPERAND", `at collation.${name.slice(0, 40)}: ${problem}`, {
    mongoCode,
  });
}

function unknownLocale(name: string): Error {
  const known = [...LOCALES.keys()].toSorted().join(", ");
  const message = `at collation.locale: the locale ${quote(name)} is not supported; use "simple" or one of ${known}`;
  return queryError("QUERY_UNSUPPORTED", message, { mongoCode: 2 });
}

/** A cache of what follows from constants alone, with at most one table for each locale. */
const TABLES = new Map<Locale, WeightTable>();

function tableOf(locale: Locale): WeightTable {
  let table = TABLES.get(locale);
  if (table === undefined) TABLES.set(locale, (table = new WeightTable(locale)));
  return table;
}

const SEPARATOR = "\u0001";
const LEAST = 2;
/** The quaternary of all that is not shifted; above the lead of every primary. */
const UNSHIFTED = "\u007F";
/** The primaries of white space begin at the first, those of punctuation at the second, those of symbols at the third. */
const [SPACES_FROM, PUNCTUATION_FROM, SYMBOLS_FROM] = [0x100 * ROOM, 0x109 * ROOM, 0x3c9 * ROOM];

function keyOf(text: string, table: WeightTable, settings: Settings): string {
  if (text.length <= COLLATED_CHARACTERS_MAX) return shortKeyOf(text, table, settings);
  const cut =
    COLLATED_CHARACTERS_MAX - Number(text.codePointAt(COLLATED_CHARACTERS_MAX - 1)! > 0xffff);
  return `${shortKeyOf(text.slice(0, cut), table, settings)}\0${text.slice(cut)}`;
}

function shortKeyOf(text: string, table: WeightTable, settings: Settings): string {
  const { strength, caseLevel, caseFirst } = settings;
  const normal = table.normalize(text);
  const all = table.elementsOf(normal, settings.numericOrdering);
  const { elements, quaternaries } =
    settings.alternate === "shifted" ? shift(all, settings) : { elements: all, quaternaries: "" };
  const caseOf = ({ letterCase }: Element): number =>
    caseFirst === "upper" ? 2 - letterCase : letterCase;
  let key = "";
  for (const { code } of elements) key += code;
  if (strength >= 2) {
    const ordered = settings.backwards ? elements.toReversed() : elements;
    key += level(ordered, ({ secondary }) => secondary - COMMON_SECONDARY);
  }
  if (caseLevel)
    key += level(strength === 1 ? elements.filter(({ code }) => code !== "") : elements, caseOf);
  if (strength >= 3) {
    const caseWeight = caseFirst === "off" || caseLevel ? 0 : 0x20 * ROOM;
    key += level(elements, (each) => caseOf(each) * caseWeight + each.tertiary - COMMON_TERTIARY);
  }
  if (strength >= 4) key += SEPARATOR + quaternaries;
  return strength === 5 ? key + SEPARATOR + normal : key;
}

/** One level of a key, by rule 2. */
function level(elements: readonly Element[], weightOf: (element: Element) => number): string {
  let end = elements.length;
  while (end > 0 && weightOf(elements[end - 1]!) === 0) end--;
  let weights = SEPARATOR;
  for (let at = 0; at < end; at++) weights += String.fromCharCode(LEAST + weightOf(elements[at]!));
  return weights;
}

/** Moves white space and punctuation to the fourth level, and drops the accents on them. */
function shift(
  all: readonly Element[],
  { maxVariable }: Settings,
): { elements: Element[]; quaternaries: string } {
  const to = maxVariable === "space" ? PUNCTUATION_FROM : SYMBOLS_FROM;
  const elements: Element[] = [];
  let quaternaries = "";
  let isShifted = false;
  for (const element of all) {
    if (element.primary !== 0) isShifted = element.primary >= SPACES_FROM && element.primary < to;
    if (!isShifted) elements.push(element);
    quaternaries += isShifted ? element.code : UNSHIFTED;
  }
  return { elements, quaternaries };
}
