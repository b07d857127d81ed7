/** Rewrites JSON Schemas in the client. The database compiles and checks them. */
import { type DocumentValue, documentOf, entriesOf, isDocument } from "@kvs/codec/internal";

/** The keywords of one subschema. */
export type Keywords = Record<string, unknown>;

/** Calls a library's converter with options that only this library knows. */
export type Convert = (libraryOptions?: object) => Keywords;

/** The value of each of these keywords is a subschema, or an array of subschemas. */
const SUBSCHEMAS =
  /^(?:\w*[iI]tems|additionalProperties|propertyNames|contains|\w+Of|not|if|then|else)$/u;
/** The members of these keywords have names that the user has chosen, which may equal keywords. */
export const NAMING_KEYWORD: RegExp =
  /^(?:properties|patternProperties|\$defs|definitions|dependen\w+)$/u;

/**
 * Copies a schema, and passes each of its subschemas through `change`, innermost first. Values such
 * as that of `const` are not subschemas, and stay as they are. `change` may modify its argument.
 */
export function mapSchema(schema: unknown, change: (keywords: Keywords) => Keywords): unknown {
  if (Array.isArray(schema)) return schema.map((each) => mapSchema(each, change));
  if (!isDocument(schema)) return schema;
  const keywords = entriesOf(schema).map(([name, value]) => {
    if (SUBSCHEMAS.test(name)) return [name, mapSchema(value, change)];
    if (!NAMING_KEYWORD.test(name) || !isDocument(value)) return [name, value];
    const members = entriesOf(value).map(
      ([key, each]) => [key, mapSchema(each, change) as DocumentValue] as const,
    );
    return [name, documentOf(members)];
  });
  return change(Object.fromEntries(keywords));
}

/**
 * Removes empty lists of required names, which JSON Schema allows and MongoDB's `$jsonSchema` does
 * not. The client removes them, because an older node could not compile a stored schema with one.
 */
export function withoutEmptyLists(keywords: Keywords): Keywords {
  if (isEmpty(keywords["required"])) delete keywords["required"];
  for (const name of ["dependencies", "dependentRequired"]) {
    const lists = keywords[name];
    if (isDocument(lists))
      keywords[name] = documentOf(entriesOf(lists).filter(([, list]) => !isEmpty(list)));
  }
  return keywords;
}

function isEmpty(list: unknown): boolean {
  return Array.isArray(list) && list.length === 0;
}

/** A document cannot hold `undefined`, so a field that may have this value must be allowed to be absent. */
export function allowAbsence(keywords: Keywords, mayBeUndefined: (name: string) => boolean): void {
  const required = keywords["required"] as readonly string[] | undefined;
  if (required !== undefined)
    keywords["required"] = required.filter((name) => !mayBeUndefined(name));
}

/** The value of the keyword `pattern` for a regular expression, with the flags that affect a match. */
export function patternOf(source: string, flags: string = ""): string {
  const kept = flags.replaceAll(/[^ims]/gu, "");
  return kept === "" ? source : `(?${kept})${source}`;
}

/** Adds a pattern to those that a subschema already has. */
export function withPattern(keywords: Keywords, pattern: string): Keywords {
  if (keywords["pattern"] === undefined) return { ...keywords, pattern };
  return { ...keywords, allOf: [...((keywords["allOf"] ?? []) as Keywords[]), { pattern }] };
}

/**
 * Adapts a subschema to a library that uses JavaScript's own checks of strings: `length` counts an
 * emoji as two characters, and `URL` ignores leading spaces as well as tabs and line breaks.
 */
export function withJavaScriptStrings(keywords: Keywords): Keywords {
  if (keywords["format"] === "uri")
    keywords["pattern"] ??= "(?i)^[\\x00- ]*[a-z][a-z\\d+.\\t\\n\\r-]*:";
  const { minLength, ...others } = keywords;
  if (typeof minLength !== "number" || minLength < 2) return keywords;
  return {
    ...others,
    if: { pattern: "[\\u{10000}-\\u{10FFFF}]" },
    // oxlint-disable-next-line unicorn/no-thenable -- a keyword of JSON Schema
    then: { minLength: Math.ceil(minLength / 2) },
    else: { minLength },
  };
}

const GROUP = String.raw`[\da-fA-F]{1,4}`;
const OCTET = String.raw`(?:25[0-5]|(?:2[0-4]|1\d|[1-9])?\d)`;
const IPV4 = String.raw`${OCTET}(?:\.${OCTET}){3}`;
/**
 * The start of a pattern for an IPv6 address, which may be followed by a prefix length or a zone.
 * The lookahead admits an address without `::`, or one of at most seven groups. An IPv4 address at
 * the end counts as two groups.
 */
export const IPV6: string =
  String.raw`^(?=(?:\w+(?::[\w.]+)+|:*(?:\w+:+){0,6}(?:\w+:*)?)(?:[/%]|$)|:*(?:\w+:+){0,5}\d+\.)` +
  `(?:(?:${GROUP}:){6}(?:${GROUP}:${GROUP}|${IPV4})|` +
  `(?:${GROUP}(?::${GROUP})*)?::(?:(?:${GROUP}:)*(?:${GROUP}|${IPV4}))?)`;
