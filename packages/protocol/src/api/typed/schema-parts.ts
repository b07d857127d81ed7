/**
 * The structure of a schema of zod or Valibot, on its output side. Standard Schema can parse only a
 * whole input, but an update has single fields, whose values are outputs already.
 */
import { type StandardSchema, converterOf } from "../../data/standard-schema.ts";

/** One node of a schema. It has stages, options, fields or items. Without any of these, it is a leaf. */
export interface SchemaPart {
  /** Parses an input as the library does, with defaults and transforms. */
  readonly validate: Validate;
  /** The nodes that apply to the same value in turn, without any transform or what precedes it. */
  readonly stages?: readonly object[];
  readonly options?: readonly object[] | undefined;
  readonly fields?: Readonly<Record<string, object>> | undefined;
  readonly otherFields?: object | undefined;
  readonly items?: readonly object[] | undefined;
  readonly otherItems?: object | undefined;
  readonly allowsNull?: boolean;
  /** Returns the value of a default, which the node outputs without checking it. */
  readonly fallback?: (() => unknown) | undefined;
  /** Runs only the node's own checks, such as `refine` on an array. */
  readonly check?: Validate | undefined;
}

type Structure = Omit<SchemaPart, "validate">;

export type Validate = (value: unknown) => Promise<unknown> | Validated;

export interface Validated {
  readonly value?: unknown;
  readonly issues?: readonly Issue[] | undefined;
}

export interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[];
  /** Set by zod. */
  readonly code?: string;
  /** Set by Valibot. */
  readonly kind?: string;
}

export class SchemaParts {
  readonly root: object;
  readonly #describe: (node: never) => SchemaPart;
  readonly #parts = new Map<object, SchemaPart>();

  private constructor(root: object, describe: (node: never) => SchemaPart) {
    this.root = root;
    this.#describe = describe;
  }

  /** Returns `undefined` for a schema of another library. */
  static of(schema: StandardSchema): SchemaParts | undefined {
    const { vendor } = schema["~standard"];
    if (vendor === "zod" && "_zod" in schema) return new SchemaParts(schema, describeZod);
    return vendor === "valibot" ? new SchemaParts(valibotRoot(schema), describeValibot) : undefined;
  }

  partOf(node: object): SchemaPart {
    if (!this.#parts.has(node)) this.#parts.set(node, this.#describe(node as never));
    return this.#parts.get(node)!;
  }

  /** The part of a node, followed by those of its stages. */
  withStages(node: object): SchemaPart[] {
    const part = this.partOf(node);
    return [part, ...(part.stages ?? []).flatMap((stage) => this.withStages(stage))];
  }
}

/** What is read of `_zod`, the part of a schema that zod documents for libraries. */
export interface ZodPart {
  readonly "~standard": { readonly validate: Validate };
  readonly _zod: {
    readonly def: Partial<Record<ZodChild, ZodPart>> & {
      readonly type: string;
      readonly shape?: Readonly<Record<string, ZodPart>>;
      readonly options?: readonly ZodPart[];
      readonly items?: readonly ZodPart[];
      readonly checks?: readonly unknown[];
      readonly defaultValue?: unknown;
      readonly catchValue?: (context: object) => unknown;
      readonly transform?: unknown;
      readonly coerce?: boolean;
    };
    readonly innerType?: ZodPart;
    readonly constr: new (def: object) => ZodPart;
    parse: (payload: unknown) => unknown;
  };
}

type ZodChild =
  | `${"inner" | "value"}Type`
  | "in"
  | "out"
  | "left"
  | "right"
  | "element"
  | "rest"
  | "catchall";

function describeZod(node: ZodPart): SchemaPart {
  const { def, constr } = node._zod;
  const validate: Validate = (value) => node["~standard"].validate(value);
  if (def.type === "transform" || def.type === "custom") return { validate, stages: [] };
  const structure = zodContainer(node) ?? zodWrapper(node);
  if (structure === undefined || !def.checks?.length) return { validate, ...structure };
  const checking = new constr(def);
  checking._zod.parse = (payload) => payload;
  return { validate, ...structure, check: (value) => checking["~standard"].validate(value) };
}

function zodContainer({ _zod: { def } }: ZodPart): Structure | undefined {
  const { type, shape = {}, items = [], options } = def;
  if (type === "object" || type === "record")
    return { fields: shape, otherFields: def.catchall ?? def.valueType };
  if (type === "array" || type === "tuple") return { items, otherItems: def.element ?? def.rest };
  return type === "union" ? { options } : undefined;
}

function zodWrapper({ _zod: { def, innerType } }: ZodPart): Structure | undefined {
  const { type, out, catchValue } = def;
  if (type === "intersection") return { stages: [def.left!, def.right!] };
  if (out !== undefined)
    return { stages: def.transform || isTransforming(out) ? [out] : [def.in!, out] };
  const inner = def.innerType ?? innerType;
  const fallback = type === "default" ? () => def.defaultValue : () => catchValue?.({ issues: [] });
  return inner && { stages: [inner], allowsNull: type === "nullable", fallback };
}

function isTransforming({ _zod: { def } }: ZodPart): boolean {
  if (def.type === "transform" || def.transform !== undefined || def.coerce === true) return true;
  return [def.in, def.out, def.innerType].some((inner) => inner && isTransforming(inner));
}

/** A schema or an action of Valibot. */
export interface ValibotPart {
  readonly kind: string;
  readonly type: string;
  readonly "~run": (dataset: object, config: object) => Validated;
  readonly pipe?: readonly ValibotPart[];
  readonly entries?: Readonly<Record<string, ValibotPart>>;
  readonly options?: readonly ValibotPart[];
  readonly items?: readonly ValibotPart[];
  readonly item?: ValibotPart;
  readonly rest?: ValibotPart;
  readonly value?: ValibotPart;
  readonly wrapped?: ValibotPart;
  readonly getter?: (input: unknown) => ValibotPart;
  readonly default?: unknown;
  readonly fallback?: unknown;
}

/** `toStandardJsonSchema` hides the schema that it wraps. Its converter visits that schema last. */
function valibotRoot(schema: StandardSchema): object {
  let root: object = schema;
  if ("~run" in schema) return root;
  converterOf(schema)({
    errorMode: "ignore",
    overrideSchema: (context: { valibotSchema: object }) => void (root = context.valibotSchema),
  });
  return root;
}

function describeValibot(node: ValibotPart): SchemaPart {
  const { kind, pipe } = node;
  const validate: Validate = (value) => node["~run"]({ typed: kind !== "schema", value }, {});
  if (kind === "metadata" || node.fallback !== undefined) return { validate, stages: [] };
  if (pipe !== undefined)
    return { validate, stages: pipe.slice(Math.max(0, pipe.findLastIndex(hasTransform))) };
  if (kind === "schema") return { validate, ...valibotStructure(node) };
  return hasTransform(node) ? { validate, stages: [] } : { validate };
}

function valibotStructure(node: ValibotPart): Structure | undefined {
  const { type, entries, items, options, rest } = node;
  if (/object|record/u.test(type))
    return { fields: { ...entries }, otherFields: rest ?? node.value };
  if (/array|tuple/u.test(type)) return { items: items ?? [], otherItems: node.item ?? rest };
  if (/^(?:union|variant)$/u.test(type)) return { options };
  if (type === "intersect") return { stages: options! };
  const inner = node.wrapped ?? node.getter?.(undefined);
  return inner && { stages: [inner], allowsNull: type.startsWith("null") };
}

/** These transformations of Valibot give the same result when they run twice. */
const NORMALIZERS = /^(?:trim|to_\w+_(?:case|value)$|normalize|brand|flavor|readonly)/u;

function hasTransform({ kind, type, pipe = [], wrapped }: ValibotPart): boolean {
  if (kind === "transformation") return !NORMALIZERS.test(type);
  return pipe.some(hasTransform) || (wrapped !== undefined && hasTransform(wrapped));
}
