/**
 * Reads the fields that a schema declares as longs as `bigint`. The decoder returns a small long as
 * a number, because it knows no schema.
 */
import { decodeDocument } from "@kvs/codec";
import { QUERY_LIMITS } from "../../requests/query-document.ts";
import { type FoundDocument, objectOf } from "../../data/encoded.ts";
import { deriveSchema, isStandardSchema } from "../../data/standard-schema.ts";
import { type Batches, OpenBatches } from "../../executors/executor.ts";
import type { ModifyAnswer } from "../../requests/modify.ts";
import type { DataRequest } from "../../requests/requests.ts";

/** Converts the declared longs of a decoded value in place, and returns the value. */
export type RestoreLongs = <T>(value: T) => T;

/** The keywords that say which subschemas apply to a value. */
interface Subschema {
  readonly type?: string | readonly string[];
  readonly bsonType?: string | readonly string[];
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly $ref?: string;
  readonly allOf?: readonly Subschema[];
  readonly anyOf?: readonly Subschema[];
  readonly oneOf?: readonly Subschema[];
  readonly properties?: Readonly<Record<string, Subschema>>;
  readonly patternProperties?: Readonly<Record<string, Subschema>>;
  readonly additionalProperties?: Subschema | false;
  readonly prefixItems?: readonly Subschema[];
  readonly items?: Subschema | readonly Subschema[];
}

type Members = Record<string, unknown>;

/** Returns `undefined` if the schema declares no long, or cannot be converted to JSON Schema. */
export function longsOf(schema: object): RestoreLongs | undefined {
  try {
    const longs = new DeclaredLongs(isStandardSchema(schema) ? deriveSchema(schema) : schema);
    return longs.hasAny ? (value) => longs.restore(value) as typeof value : undefined;
  } catch {
    return undefined; // a queue's schema is never stored, so it may use any feature of its library
  }
}

/** Walks a value along its schema. */
class DeclaredLongs {
  hasAny = false;
  readonly #root: Subschema;
  /** The parts of the schema that contain a long or a reference. The walk skips all others. */
  readonly #relevant = new Set<unknown>();
  readonly #patterns = new Map<string, RegExp>();

  constructor(root: Subschema) {
    this.#root = root;
    this.#survey(root);
  }

  restore(value: unknown): unknown {
    return this.#restore(value, this.#root);
  }

  #survey(part: unknown): boolean {
    if (!isContainer(part)) return false;
    const { $ref, patternProperties = {} } = part as Subschema;
    for (const source of Object.keys(patternProperties))
      this.#patterns.set(source, new RegExp(source));
    this.hasAny ||= isLong(part);
    const inner = Object.values(part).filter((each) => this.#survey(each));
    if (inner.length > 0 || isLong(part) || $ref !== undefined) this.#relevant.add(part);
    return this.#relevant.has(part);
  }

  #restore(given: unknown, schema: Subschema | false | undefined): unknown {
    if (!schema || !this.#relevant.has(schema)) return given;
    if (Number.isInteger(given) && isLong(schema)) return BigInt(given as number);
    let value = given;
    const all = [
      this.#referenced(schema),
      this.#alternative(given, schema),
      ...(schema.allOf ?? []),
    ];
    for (const each of all) value = this.#restore(value, each);
    if (!isContainer(value)) return value;
    for (const [name, member] of Object.entries(value)) {
      const restored = this.#restore(member, this.#subschema(schema, value, name));
      if (restored !== member) value[name] = restored;
    }
    return value;
  }

  /** The alternative of a union that a value follows. A number stays one if any alternative allows that. */
  #alternative(value: unknown, { anyOf, oneOf }: Subschema): Subschema | undefined {
    const fitting = (anyOf ?? oneOf)?.filter((each) => this.#fits(value, each));
    const staysNumber = (each: Subschema): boolean => this.#restore(value, each) === value;
    return typeof value === "number" && fitting?.some(staysNumber) ? undefined : fitting?.[0];
  }

  /**
   * Whether a value may belong to an alternative, going by types, constants and the names of
   * members. Missing members do not count, because a projection may have removed them.
   */
  #fits(value: unknown, schema: Subschema | false | undefined): boolean {
    if (!schema) return schema === undefined;
    const fits = (each: Subschema | undefined): boolean => this.#fits(value, each);
    if (!fitsType(value, schema) || !fits(this.#referenced(schema))) return false;
    if ((schema.anyOf ?? schema.oneOf)?.some(fits) === false) return false;
    return (
      !isContainer(value) ||
      Object.keys(value).every((name) =>
        this.#fits(value[name], this.#subschema(schema, value, name)),
      )
    );
  }

  /** The subschema of an object's member, or of an array's element. */
  #subschema(schema: Subschema, container: Members, name: string): Subschema | false | undefined {
    const { properties = {}, patternProperties = {}, prefixItems, items } = schema;
    if (Array.isArray(container))
      return prefixItems?.[+name] ?? (Array.isArray(items) ? items[+name] : (items as Subschema));
    if (Object.hasOwn(properties, name)) return properties[name];
    if (name === "_id") return undefined; // it is validated only if the schema mentions it
    const source = Object.keys(patternProperties).find((each) =>
      this.#patterns.get(each)!.test(name),
    );
    return source === undefined ? schema.additionalProperties : patternProperties[source];
  }

  #referenced({ $ref }: Subschema): Subschema | undefined {
    const step = (part: Members | undefined, name: string): Members => part?.[name] as Members;
    return $ref
      ?.split("/")
      .slice(1)
      .reduce(step, this.#root as Members);
  }
}

/** Checks constants, and the types of the values that can be or contain a long. */
function fitsType(value: unknown, schema: Subschema): boolean {
  const types = typesOf(schema);
  if (isContainer(value)) return (Array.isArray(value) ? /^$|array/ : /^$|object\b/).test(types);
  if (typeof value === "number" && !/^$|int|long|double|number/.test(types)) return false;
  const constants = "const" in schema ? [schema.const] : schema.enum;
  return constants?.some((each) => String(each) === String(value)) !== false;
}

function isLong(schema: Subschema): boolean {
  const types = typesOf(schema);
  return types.includes("long") && !/int|double|number/.test(types);
}

function typesOf({ type, bsonType }: Subschema): string {
  return String(bsonType ?? type ?? "");
}

function isContainer(value: unknown): value is Members {
  if (typeof value !== "object" || value === null) return false;
  return Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
}

/** The stages after which a field still is the collection's field of that name. */
const KEEPS_FIELDS = /^\$(?:match|sort|skip|limit|sample|project|unset|search|vectorSearch)$/;

/** The answer to a request, in which the documents are decoded with their declared longs. */
export function answerWithLongs(
  request: DataRequest,
  answer: unknown,
  longs: RestoreLongs,
): unknown {
  const whenAnswered = <T>(change: (found: T) => T): unknown =>
    Promise.resolve(answer as T).then((found) => found && change(found));
  const one = (change: (whole: Members) => unknown): unknown =>
    whenAnswered<FoundDocument>((found) => changed(found, change));
  const each = (change: (whole: Members, index: number) => unknown): unknown =>
    changedBatches(new OpenBatches(answer as Batches<FoundDocument>), change);
  const { type } = request;
  if (type === "fetch") return one(longs);
  if (type === "find" || type === "page") return each(longs);
  if (type === "aggregate" && keepsFields(request.pipeline.bytes)) return each(longs);
  if (type === "search") return each((hit) => longs(hit["document"]));
  if (type === "tail") return each((whole, index) => index > 0 && longs(whole)); // the first is a position
  if (type === "distinct")
    return each((whole) => (whole["v"] = longAt(request.field.split("."), whole["v"], longs)));
  if (type === "fetchEnvelope") {
    return one((whole) => {
      longs(whole["data"]);
      whole["_id"] = longAt(["_id"], whole["_id"], longs);
    });
  }
  if (type !== "modify") return answer;
  return whenAnswered<ModifyAnswer>((found) =>
    found.document ? { ...found, whole: longs(objectOf({ data: found.document })) } : found,
  );
}

function keepsFields(aggregation: Uint8Array): boolean {
  const { pipeline } = decodeDocument(aggregation, QUERY_LIMITS) as { pipeline: object[] };
  return pipeline.every(
    (stage) =>
      KEEPS_FIELDS.test(String(Object.keys(stage ?? {}))) &&
      !computes((stage as Members)["$project"] ?? {}),
  );
}

/** Whether a `$project` has an expression, whose result may take the name of a declared long. */
function computes(projection: unknown): boolean {
  if (typeof projection === "number" || typeof projection === "boolean") return false;
  if (!isContainer(projection) || Array.isArray(projection)) return true;
  return Object.entries(projection).some(([name, each]) => name.startsWith("$") || computes(each));
}

/** The levels of a path at which `longAt` tries an array. Each doubles its work. */
const ARRAY_LEVELS_MAX = 6;

/**
 * Converts the value of a path, by putting it into a document that has only this path. Any field on
 * the path may be an array, whose elements `distinct` returns singly.
 */
function longAt(path: readonly string[], value: unknown, longs: RestoreLongs): unknown {
  const name = path.at(-1);
  if (name === undefined) return longs(value);
  const convert = (member: unknown): unknown =>
    (longAt(path.slice(0, -1), { [name]: member }, longs) as Members)[name];
  const alone = convert(value);
  if (alone !== value || path.length > ARRAY_LEVELS_MAX) return alone;
  return (convert([value]) as unknown[])[0];
}

function changed(found: FoundDocument, change: (whole: Members) => unknown): FoundDocument {
  const whole = objectOf(found);
  change(whole);
  return { ...found, whole };
}

/** The same batches, whose documents are decoded and then changed in place. */
export function changedBatches(
  batches: OpenBatches<FoundDocument>,
  change: (whole: Members, index: number) => unknown,
): Batches<FoundDocument> {
  let count = 0;
  return {
    async next(itemsMax, bytesMax) {
      const batch = await batches.next(itemsMax, bytesMax);
      const items = batch.items.map((item) => changed(item, (whole) => change(whole, count++)));
      return { ...batch, items };
    },
    close: () => batches.close(),
    readAhead: (itemsMax) => batches.readAhead(itemsMax),
    get isRepeatable() {
      return batches.isRepeatable;
    },
  };
}
