/** The JSON Schema for a schema of Valibot, through the options of `@valibot/to-json-schema`. */
import {
  type Convert,
  type Keywords,
  allowAbsence,
  mapSchema,
  patternOf,
  withJavaScriptStrings,
  withPattern,
} from "./json-schema.ts";

interface ValibotNode {
  readonly type: string;
  readonly entries?: Readonly<Record<string, ValibotNode>>;
  readonly default?: unknown;
  readonly wrapped?: ValibotNode;
  readonly options?: readonly ValibotNode[];
  readonly pipe?: readonly (ValibotNode & { readonly kind: string })[];
}

interface SchemaContext {
  readonly valibotSchema: ValibotNode;
  readonly jsonSchema: Keywords;
}

interface ActionContext {
  readonly valibotAction: { readonly type: string; readonly requirement?: unknown };
  readonly jsonSchema: Keywords;
}

/** Converts a schema so that the result accepts everything that the schema outputs. */
export function convertValibot(convert: Convert): Keywords {
  const schema = convert({
    overrideSchema: (context: SchemaContext) => convertBsonType(context) ?? correctSchema(context),
    overrideAction: (context: ActionContext) => convertAction(context) ?? convertRegExp(context),
  });
  return mapSchema(schema, withJavaScriptStrings) as Keywords;
}

/** Valibot's converter refuses these types. `undefined` leaves the decision to the converter. */
export function convertBsonType({ valibotSchema }: SchemaContext): Keywords | undefined {
  return { date: { bsonType: "date" }, bigint: { bsonType: "long" } }[valibotSchema.type];
}

/** Valibot's converter refuses these actions. `undefined` leaves the decision to the converter. */
export function convertAction({ valibotAction, jsonSchema }: ActionContext): Keywords | undefined {
  const { type } = valibotAction;
  // The checks before such an action need not hold for the string after it.
  if (/^(?:trim|to_(?:lower|upper)_case|normalize)/u.test(type)) return { type: "string" };
  return /^(?:\w*check|brand|readonly)$/u.test(type) ? jsonSchema : undefined;
}

function correctSchema({ valibotSchema, jsonSchema }: SchemaContext): Keywords | undefined {
  const { type, entries } = valibotSchema;
  // A variant takes the first option that matches, even if a later one matches too.
  if (type === "variant") return { anyOf: jsonSchema["oneOf"] };
  if (entries === undefined) return undefined;
  allowAbsence(jsonSchema, (name) => mayBeUndefined(entries[name]!));
  return jsonSchema;
}

function mayBeUndefined(node: ValibotNode): boolean {
  const output = node.pipe?.findLast(({ kind }) => kind === "schema");
  if (output !== undefined) return mayBeUndefined(output);
  const { type, wrapped, options } = node;
  if (type === "nullable") return mayBeUndefined(wrapped!);
  if (type === "union") return options!.some(mayBeUndefined);
  return (
    node.default === undefined && /^(?:any|unknown|optional|nullish|undefinedable)$/u.test(type)
  );
}

/** For these actions, the database's format accepts all that Valibot's expression does. */
const COVERED_BY_FORMAT = /^(?:(?:rfc_)?email|uuid|ipv4|iso_date)$/u;

/**
 * Uses the action's own expression. The converter drops flags, and names formats that mean something
 * else: Valibot's `isoTime` has no seconds, which the format `time` requires.
 */
function convertRegExp({ valibotAction, jsonSchema }: ActionContext): Keywords | undefined {
  const { type, requirement } = valibotAction;
  if (!(requirement instanceof RegExp) || COVERED_BY_FORMAT.test(type)) return undefined;
  const { source, flags } = requirement;
  if (/^(?:time|date-time|ipv6)$/u.test(String(jsonSchema["format"]))) delete jsonSchema["format"];
  if (jsonSchema["pattern"] === source) delete jsonSchema["pattern"];
  return withPattern(jsonSchema, patternOf(source, flags));
}
