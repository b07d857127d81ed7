/** Regular expressions in Lucene's syntax, run by the engine of `$regex`, whose time is linear in the text. */
import type { Query } from "@kvs/search";
import { CompiledRegex, fromPattern } from "../../language/filter/regular-expression.ts";
import { queryError } from "../../language/query-error.ts";

/** An escape, a class, a quoted text, or a character that means something else in Lucene than in `$regex`. */
const SPECIAL = /\\.|\[\^?(?:[^\]\\]|\\.)*\]|"[^"]*"|[@#^$~&<]/gsu;

const UNSUPPORTED: Readonly<Record<string, string>> = {
  "~": "complement",
  "&": "intersection",
  "<": "numeric interval",
};

/**
 * Gives the query of any field. The pattern must match a whole term.
 *
 * @throws {KvsError} `QUERY_BAD_REGEX`.
 */
export function compileRegexp(pattern: string, at: string): (field: string) => Query {
  const translated = pattern.replaceAll(SPECIAL, (part) => translate(part, at));
  // Alone it must be valid too, or "a)|(b" would escape from the anchors.
  fromPattern(translated, "s", at);
  const compiled = new CompiledRegex(fromPattern(String.raw`\A(?:${translated})\z`, "s", at));
  const prefix = pattern.includes("|") ? "" : /^(?:[\p{L}\p{N} ](?![?*{]))*/u.exec(pattern)![0];
  return (field) => ({ type: "regexp", field, prefix, test: (term) => compiled.test(term) });
}

function translate(part: string, at: string): string {
  if (part.startsWith("[")) return part;
  if (part.startsWith("\\")) return /^\\[dDsSwW]$/u.test(part) ? part : literal(part.slice(1));
  if (part.startsWith('"')) return `(?:${literal(part.slice(1, -1))})`;
  if (part === "@") return "(?:.*)";
  if (part === "#") return String.raw`[^\s\S]`;
  if (part === "^" || part === "$") return literal(part);
  const message =
    `at ${at}: KVS does not support Lucene's ${UNSUPPORTED[part]} operator; ` +
    `write \\${part} to match the character itself`;
  throw queryError("QUERY_BAD_REGEX", message, { mongoCode: 2 });
}

function literal(text: string): string {
  return text.replaceAll(/[!-/:-@[-^`{-~]/gu, "\\$&");
}
