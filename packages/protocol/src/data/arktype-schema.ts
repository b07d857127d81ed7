/** The JSON Schema for a type of ArkType, through the option `fallback` of its converter. */
import { type AnyDocument, memberOf } from "@kvs/codec/internal";
import {
  type Convert,
  IPV6,
  type Keywords,
  allowAbsence,
  mapSchema,
  patternOf,
  withJavaScriptStrings,
  withPattern,
} from "./json-schema.ts";

/** What is read of a type's nodes. */
export interface ArkTypeNode {
  readonly out?: ArkTypeNode;
  readonly references?: readonly { readonly rule?: unknown; readonly flags?: string }[];
}

interface FallbackContext {
  readonly base: Keywords;
  readonly domain?: string;
  readonly unit?: unknown;
  readonly pattern: string;
  readonly flags?: string;
  readonly after?: Date;
  readonly before?: Date;
}

/** The end of the pattern of `string.ip.v6`. */
const ZONE = "(%[0-9a-zA-Z.]{1,})?$";

/** Converts a type so that the result accepts everything that the type outputs. */
export function convertArkType(convert: Convert, { out }: ArkTypeNode): Keywords {
  return mapSchema(convert({ fallback: FALLBACKS }), (keywords) => {
    const { pattern, properties = {} } = keywords;
    // The converter of version 2 drops the flags of a pattern.
    const flagged = out?.references?.find(({ rule, flags }) => flags && rule === pattern);
    if (flagged !== undefined) keywords["pattern"] = patternOf(pattern as string, flagged.flags);
    // ArkType's own pattern is larger than the database allows.
    if (keywords["format"] === "ipv6" && String(pattern).endsWith(ZONE))
      keywords["pattern"] = IPV6 + ZONE;
    // ArkType gives this format to `string.date` and `string.date.iso`, which accept more than RFC 3339.
    if (keywords["format"] === "date-time") delete keywords["format"];
    allowAbsence(keywords, (name) =>
      mayBeUndefined(memberOf(properties as AnyDocument, name) as Keywords),
    );
    return withJavaScriptStrings(keywords);
  }) as Keywords;
}

/** Each handles a case that ArkType's converter refuses. */
const FALLBACKS: Readonly<Record<string, (context: FallbackContext) => Keywords>> = {
  date: ({ base, after, before }) => ({
    ...base,
    bsonType: "date",
    ...(after && { minimum: after }),
    ...(before && { maximum: before }),
  }),
  domain: ({ domain }) => (domain === "bigint" ? { bsonType: "long" } : { not: {} }),
  unit: ({ unit }) => (unit === undefined ? { not: {} } : { const: unit }),
  patternFlags: ({ base, pattern, flags }) => withPattern(base, patternOf(pattern, flags)),
  patternIntersection: ({ base, pattern }) => withPattern(base, pattern),
  predicate: ({ base }) => base,
};

/** `unknown` is converted to `{}`, and `undefined` to `{ not: {} }`. */
function mayBeUndefined({ description: _description, anyOf, ...others }: Keywords): boolean {
  if (anyOf !== undefined) return (anyOf as Keywords[]).some(mayBeUndefined);
  return Object.keys(others).every((name) => name === "not");
}
