/** The cases in which zod's own JSON Schema refuses a value that zod outputs. */
import { IPV6, type Keywords, allowAbsence, patternOf } from "./json-schema.ts";

/** What is read of `_zod`, the part of a schema that zod documents for libraries. */
export interface ZodNode {
  readonly _zod: {
    readonly def: ZodDefinition;
    readonly bag?: { readonly Class?: { readonly prototype: object } };
    /** The schema that `z.lazy` stands for. */
    readonly innerType?: ZodNode;
  };
  readonly "~standard": {
    validate(value: unknown): Promise<unknown> | { readonly issues?: readonly { code: string }[] };
  };
}

interface ZodDefinition {
  readonly type?: string;
  readonly check?: string;
  readonly format?: string;
  readonly pattern?: RegExp;
  readonly value?: unknown;
  readonly values?: readonly unknown[];
  readonly inclusive?: boolean;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly length?: number;
  readonly checks?: readonly ZodNode[];
  readonly shape?: Readonly<Record<string, ZodNode>>;
  readonly options?: readonly ZodNode[];
  readonly valueType?: ZodNode;
  readonly innerType?: ZodNode;
  readonly out?: ZodNode;
  readonly defaultValue?: unknown;
  readonly catchValue?: () => unknown;
  readonly tx?: (value: string) => unknown;
}

/** Widens the keywords of one node until they accept everything that the node outputs. */
export function correctKeywords(node: ZodNode, keywords: Keywords): void {
  const { type, shape, valueType, checks = [] } = node._zod.def;
  if (type === "object" || type === "record")
    allowAbsence(keywords, (name) => mayBeUndefined(valueType ?? shape![name]!));
  if (type !== "string") return;
  const steps = [node, ...checks].map(({ _zod }) => _zod.def);
  correctLengths(steps, keywords);
  for (const part of [keywords, ...((keywords["allOf"] ?? []) as Keywords[])])
    correctPattern(steps, part);
}

/**
 * The value of `.default()` or `.catch()`, if the inner schema refuses it, as in
 * `z.url().default("")`. zod outputs that value without checking it.
 */
export function invalidFallbackOf({ _zod: { def } }: ZodNode): unknown {
  if (def.type !== "default" && def.type !== "catch") return undefined;
  try {
    const value = def.type === "default" ? def.defaultValue : def.catchValue!();
    const result = def.innerType!["~standard"].validate(value);
    if ("then" in result) result.catch(() => undefined);
    else if (result.issues?.some(({ code }) => code !== "custom") === true) return value;
  } catch {
    // The function of `.catch()` reads its argument, so there is no single value to admit.
  }
  return undefined;
}

function mayBeUndefined({ _zod: { def, innerType } }: ZodNode): boolean {
  const { type = "", values = [], options = [] } = def;
  if (/^(?:any|unknown|undefined|void|optional)$/u.test(type)) return true;
  if (/^(?:default|prefault|nonoptional)$/u.test(type)) return false;
  const inner = def.innerType ?? def.out ?? innerType;
  return inner ? mayBeUndefined(inner) : values.includes(undefined) || options.some(mayBeUndefined);
}

type Rewrite = "trim" | "lower" | "upper" | "other";

/** The rewrites of a string from a step on. zod does not name them, so a probe tells them apart. */
function rewritesFrom(steps: readonly ZodDefinition[], from: number): Rewrite[] {
  const byResult: Record<string, Rewrite> = {
    "a Bﬁ": "trim",
    " a bﬁ ": "lower",
    " A BFI ": "upper",
  };
  return steps.slice(from).flatMap(({ tx }) => {
    try {
      return tx === undefined ? [] : (byResult[tx(" a Bﬁ ") as string] ?? "other");
    } catch {
      return "other";
    }
  });
}

/** Drops the limits that a later rewrite can break: `.min(1).trim()` turns " " into "". */
function correctLengths(steps: readonly ZodDefinition[], keywords: Keywords): void {
  if (steps.every(({ tx }) => tx === undefined)) return;
  const minima: number[] = [];
  const maxima: number[] = [];
  for (const [at, { length, minimum = length, maximum = length }] of steps.entries()) {
    const later = rewritesFrom(steps, at);
    if (later.includes("other")) continue;
    if (minimum !== undefined && !later.includes("trim")) minima.push(minimum);
    if (maximum !== undefined) maxima.push(maximum);
  }
  keywords["minLength"] = minima.length === 0 ? undefined : Math.max(...minima);
  keywords["maxLength"] = maxima.length === 0 ? undefined : Math.min(...maxima);
}

function correctPattern(steps: readonly ZodDefinition[], keywords: Keywords): void {
  const at = steps.findLastIndex(
    ({ pattern }) => pattern && patternOf(pattern.source, pattern.flags) === keywords["pattern"],
  );
  if (at < 0) return;
  const { format = "", pattern } = steps[at]!;
  const { source, flags } = pattern!;
  const later = rewritesFrom(steps, at);
  const isOwn = /^(?:regex|includes|\w+_with|\w+case)$/u.test(format);
  if (later.some((rewrite) => rewrite === "other" || (isOwn && mayBreak(rewrite, source)))) {
    delete keywords["pattern"];
    delete keywords["format"];
  } else if (format === "ipv6" || format === "cidrv6") {
    // zod checks an address with `URL`, but its pattern lacks `::ffff:127.0.0.1`.
    keywords["pattern"] = `${IPV6}${format === "ipv6" ? "" : PREFIX_LENGTH}$`;
  } else {
    const letters = source.replaceAll(/\\./gu, "");
    const changesCase =
      (later.includes("lower") && /[A-Z]/u.test(letters)) ||
      (later.includes("upper") && /[a-z]/u.test(letters));
    if (changesCase && !flags.includes("i")) keywords["pattern"] = patternOf(source, `i${flags}`);
  }
}

/** Whether a match may be lost by the rewrite, even if the pattern then ignores case. */
function mayBreak(rewrite: Rewrite, source: string): boolean {
  if (/\[\^|\(\?<?!|\\[xupP]|[^ -~]/u.test(source)) return true;
  if (rewrite !== "trim") return false;
  // Trimming cannot remove a match that contains no white space.
  const hasWildcard = source.replaceAll(/\\.|\[(?:\\.|[^\]\\])*\]/gu, "").includes(".");
  return hasWildcard || / |\\[sWDtnrfvc0]/u.test(source);
}

const PREFIX_LENGTH = String.raw`/(?:12[0-8]|(?:1[01]|[1-9])?\d)`;
