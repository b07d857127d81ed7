import { type RegexTest } from "./filter-node.ts";

/** An anchor, then characters that stand for themselves. */
const LITERAL = /^(?:\^|\\A)((?:[^\\^$.|?*+()[\]{}]|\\[ -/:-@[-`{-~])*)(.{0,2})/su;
/** What may make the character before it optional: a repetition, or something empty that one may follow. */
const OPTIONAL = /^(?:[*?{]|\(\?|\\[QE])/u;

/** What each text begins with that an expression finds; empty if that is not known. */
export function regexPrefix({ pattern, options }: RegexTest): string {
  if (/[imx]/u.test(options) || pattern.includes("|")) return "";
  const [, literal = "", next = ""] = LITERAL.exec(pattern) ?? [];
  const text = literal.replaceAll(/\\(.)/gsu, "$1");
  const prefix = OPTIONAL.test(next) ? text.replace(/.$/su, "") : text;
  return prefix.isWellFormed() ? prefix : "";
}
