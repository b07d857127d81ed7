/**
 * The JSON Schema for a schema of zod 4. zod's options `unrepresentable` and `override` add what
 * JSON lacks.
 */
import { TYPE_OF_CLASS } from "@kvs/codec/internal";
import { type Convert, type Keywords, mapSchema, patternOf } from "./json-schema.ts";
import { type ZodNode, correctKeywords, invalidFallbackOf } from "./zod-corrections.ts";

/** zod passes its result through JSON, which loses dates and bigints. This keyword holds their place meanwhile. */
const PLACE = "kvs:place";
/** The `$comment` of a subschema that admits a default in `if`, and has its own keywords in `else`. */
export const ADMITS_DEFAULT = "kvs:default";

/** Converts a schema so that the result accepts everything that the schema outputs. */
export function convertZod(convert: Convert): Keywords {
  const schema = convertZodWith(convert, (node, keywords, place) => {
    correctKeywords(node, keywords);
    const fallback = invalidFallbackOf(node);
    if (fallback !== undefined) keywords[ADMITS_DEFAULT] = place({ const: fallback });
  });
  return mapSchema(schema, ({ [ADMITS_DEFAULT]: admitted, ...keywords }) =>
    admitted === undefined || "$schema" in keywords
      ? keywords
      : { $comment: ADMITS_DEFAULT, if: admitted, else: keywords },
  ) as Keywords;
}

/**
 * Converts a schema as zod describes it, with the types that JSON lacks.
 *
 * @param correct Changes the keywords of a node. Keywords that pass through `place` keep their values' types.
 */
export function convertZodWith(
  convert: Convert,
  correct?: (node: ZodNode, keywords: Keywords, place: (keywords: Keywords) => Keywords) => void,
): Keywords {
  const placed: Keywords[] = [];
  const place = (keywords: Keywords): Keywords => ({ [PLACE]: placed.push(keywords) - 1 });
  const schema = convert({
    metadata: new Map(), // descriptions demand nothing, and a change of one should not change the collection
    override({ zodSchema, jsonSchema }: { zodSchema: ZodNode; jsonSchema: Keywords }) {
      adjustText(zodSchema, jsonSchema);
      correct?.(zodSchema, jsonSchema, place);
    },
    unrepresentable({ zodSchema, path }: { zodSchema: ZodNode; path: readonly unknown[] }) {
      const kind = zodSchema._zod.def.type;
      if (kind === "default" || kind === "catch") return {}; // only the value that they fill in is lost
      const keywords = keywordsOf(zodSchema);
      if (keywords !== undefined) return place(keywords);
      const advice =
        kind === "transform"
          ? "declare its result type, as in .transform(…).pipe(z.number())"
          : "use a different type, or z.unknown()";
      throw new TypeError(
        `the type ${kind} at /${path.join("/")} cannot be validated by the database; ${advice}`,
      );
    },
  });
  return fillPlaces(schema, placed) as Keywords;
}

function fillPlaces(value: unknown, placed: readonly Keywords[]): unknown {
  if (Array.isArray(value)) return value.map((each) => fillPlaces(each, placed));
  if (typeof value !== "object" || value === null) return value;
  const entries = Object.entries(value).flatMap(([name, member]) =>
    name === PLACE && typeof member === "number"
      ? Object.entries(placed[member]!)
      : [[name, fillPlaces(member, placed)] as const],
  );
  return Object.fromEntries(entries);
}

/** For a type that JSON lacks; `undefined` if documents lack it, too. */
function keywordsOf({ _zod: { def, bag } }: ZodNode): Keywords | undefined {
  if (def.type === "date") return { bsonType: "date", ...limitsOf(def.checks) };
  if (def.type === "bigint") return { bsonType: "long", ...limitsOf(def.checks) };
  if (def.type === "nan") return { const: NaN };
  if (def.type === "undefined" || def.type === "void") return { not: {} };
  if (def.type === "literal") {
    const values = def.values!.filter((value) => value !== undefined);
    return values.length === 0 ? { not: {} } : { enum: values };
  }
  const bsonType = bag?.Class && typeOfInstances(bag.Class.prototype);
  return bsonType === undefined ? undefined : { bsonType };
}

function typeOfInstances(prototype: object): string | undefined {
  if (prototype.constructor.name === "Date") return "date";
  if (prototype === RegExp.prototype) return "regex";
  if (prototype === Uint8Array.prototype || prototype instanceof Uint8Array) return "binData";
  const { _bsontype } = prototype as { readonly _bsontype?: unknown };
  return Object.entries(TYPE_OF_CLASS).find(([name]) => name === _bsontype)?.[1];
}

function limitsOf(checks: readonly ZodNode[] = []): Keywords {
  const allOf = checks.flatMap(({ _zod: { def } }): Keywords[] => {
    const { check, value, inclusive } = def;
    if (check === "greater_than")
      return [{ [inclusive === true ? "minimum" : "exclusiveMinimum"]: value }];
    if (check === "less_than")
      return [{ [inclusive === true ? "maximum" : "exclusiveMaximum"]: value }];
    return check === "multiple_of" ? [{ multipleOf: value }] : [];
  });
  return allOf.length === 0 ? {} : { allOf };
}

/** zod's patterns for these need lookahead in their middle; the database has patterns of its own for them. */
const OWN_FORMATS: ReadonlySet<unknown> = new Set(["duration", "iban"]);

/** Gives patterns the flags that zod drops, and leaves only formats that the database checks. */
function adjustText(node: ZodNode, keywords: Keywords): void {
  const { type, format, checks = [] } = node._zod.def;
  if (type !== "string") return;
  const patterns = [node, ...checks].flatMap(({ _zod: { def } }) =>
    def.pattern === undefined ? [] : [def],
  );
  for (const part of [keywords, ...((keywords["allOf"] as Keywords[] | undefined) ?? [])]) {
    const given = patterns.find(({ pattern }) => pattern!.source === part["pattern"]);
    if (given !== undefined) adjustPattern(part, given.pattern!, given.format);
  }
  const isNamed = format !== undefined && checks.length === 0 && "pattern" in keywords;
  const isChecked =
    !("pattern" in keywords) &&
    (keywords["format"] === "uri" || OWN_FORMATS.has(keywords["format"]));
  if (!isNamed && !isChecked) delete keywords["format"];
}

function adjustPattern(
  keywords: Keywords,
  { source, flags }: RegExp,
  format: string | undefined,
): void {
  if (OWN_FORMATS.has(format)) {
    delete keywords["pattern"];
    keywords["format"] = format;
    return;
  }
  // The database lacks this property of Unicode, which zod names within brackets.
  const known =
    format === "emoji"
      ? source.replace(String.raw`\p{Regional_Indicator}`, "\u{1F1E6}-\u{1F1FF}")
      : source;
  keywords["pattern"] = patternOf(known, flags);
}
