import { type Steps } from "@kvs/env/internal";
import { classEnd } from "../filter/class-end.ts";
import { CompiledRegex, fromPattern, fromRegExp } from "../filter/regular-expression.ts";
import { queryError } from "../query-error.ts";
import { type Validation } from "./validation.ts";

/** Whose regular expressions a schema has: a schema with `$schema` follows the standard, which names JavaScript's. */
export type PatternSyntax = "javascript" | "mongodb";

/** A test of more steps pauses within its text. */
const AT_ONCE_STEPS = 4096;

/**
 * A pattern of a schema, tested in linear time.
 *
 * Lookahead takes a slower engine. Schemas mostly have it right behind the first `^`, in rules for passwords and host names,
 * and there it is a pattern of its own: `^(?=A)(?!B)C` holds if `^A` and `^C` match and `^B` does not.
 */
export class SchemaPattern {
  readonly #parts: readonly { readonly regex: CompiledRegex; readonly isWanted: boolean }[];

  /**
   * @param source May begin with flags, as in `(?i)abc`.
   * @param count Is told the size of each part before the next is compiled.
   * @throws {KvsError} `QUERY_BAD_REGEX`.
   */
  constructor(
    source: string,
    syntax: PatternSyntax,
    at: string,
    count: (instructions: number) => void,
  ) {
    const [prefix = "", flags = ""] = /^\(\?([ims]+)\)/u.exec(source) ?? [];
    const rest = source.slice(prefix.length);
    // With the flag m, each part could match at another line.
    const parts = (flags.includes("m") ? undefined : splitLookaheads(rest)) ?? [[rest, true]];
    this.#parts = parts.map(([part, isWanted]) => {
      const test =
        syntax === "mongodb"
          ? fromPattern(part, flags, at)
          : fromRegExp(parsed(part, flags, at), at);
      const regex = new CompiledRegex(test);
      count(regex.instructions);
      return { regex, isWanted };
    });
  }

  /** @throws {KvsError} `QUERY_TEXT_TOO_LONG`. */
  *matches(text: string, validation: Validation): Steps<boolean> {
    const { turns } = validation;
    for (const { regex, isWanted } of this.#parts) {
      const steps = 1 + Math.floor((text.length * regex.instructions) / 16);
      const pause = validation.spend(steps);
      if (pause !== undefined) yield pause;
      const isLong = turns !== undefined && steps > AT_ONCE_STEPS;
      if ((isLong ? yield regex.testInTurns(text, turns) : regex.test(text)) !== isWanted)
        return false;
    }
    return true;
  }
}

/** JavaScript only parses the expression; it never runs it. */
function parsed(source: string, flags: string, at: string): RegExp {
  try {
    return new RegExp(source, /\\(?:[pP]|u)\{/u.test(source) ? `${flags}u` : flags);
  } catch {
    throw queryError(
      "QUERY_BAD_REGEX",
      `at ${at}: the pattern is not a valid JavaScript regular expression`,
    );
  }
}

/** `undefined` if the pattern does not begin with lookaheads that hold for all of it. */
function splitLookaheads(source: string): [source: string, isWanted: boolean][] | undefined {
  if (!source.startsWith("^")) return undefined;
  const parts: [string, boolean][] = [];
  let at = 1;
  while (source.startsWith("(?=", at) || source.startsWith("(?!", at)) {
    const end = findOutsideGroups(source, at + 3, ")");
    if (end === undefined) return undefined;
    parts.push([`^(?:${source.slice(at + 3, end)})`, source[at + 2] === "="]);
    at = end + 1;
  }
  const isRepeated = /^[?*+{]/u.test(source.slice(at, at + 1));
  if (parts.length === 0 || isRepeated || findOutsideGroups(source, at, "|") !== undefined)
    return undefined;
  return [...parts, [`^${source.slice(at)}`, true]];
}

function findOutsideGroups(source: string, from: number, wanted: string): number | undefined {
  let depth = 0;
  for (let at = from; at < source.length;) {
    const character = source[at];
    if (depth === 0 && character === wanted) return at;
    if (character === "(") depth++;
    else if (character === ")") depth--;
    at = character === "[" ? classEnd(source, at) : at + (character === "\\" ? 2 : 1);
  }
  return undefined;
}

const OCTET = String.raw`(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)`;
const DAY = String.raw`\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])`;
const HOUR = String.raw`(?:[01]\d|2[0-3]):[0-5]\d`;
const TIME = String.raw`${HOUR}:(?:[0-5]\d|60)(?:\.\d+)?(?:Z|[+-]${HOUR})`;
const LABEL = String.raw`[a-z\d](?:[a-z\d-]*[a-z\d])?`;

/** What `format` demands where no pattern stands beside it: the shape of such a text, so February may have 31 days. */
export const FORMATS: ReadonlyMap<string, string> = new Map([
  ["date", `^${DAY}$`],
  ["date-time", `(?i)^${DAY}T${TIME}$`],
  [
    "duration",
    String.raw`^(?!.*[PT]$)P(?:\d+W|(?:\d+Y)?(?:\d+M)?(?:\d+D)?(?:T(?:\d+H)?(?:\d+M)?(?:\d+(?:[.,]\d+)?S)?)?)$`,
  ],
  ["email", String.raw`^[^@\s]+@[^@\s]+$`],
  ["hostname", String.raw`(?i)^${LABEL}(?:\.${LABEL})*\.?$`],
  ["iban", String.raw`^[A-Z]{2}(?:0[2-9]|[1-8]\d|9[0-8])[A-Z\d]{11,30}$`],
  ["ipv4", String.raw`^${OCTET}(?:\.${OCTET}){3}$`],
  ["time", `(?i)^${TIME}$`],
  ["uri", String.raw`(?i)^[a-z][a-z\d+.-]*:`],
  ["uuid", String.raw`(?i)^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$`],
]);
