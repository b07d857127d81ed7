/**
 * In PCRE2, `\p{Katakana}` also matches the characters that Katakana shares with other scripts, such
 * as "ー". RE2 has no table of these script extensions, so they come from JavaScript's engine.
 */

/** The first and the last code point of a run of characters. */
export type Range = readonly [first: number, last: number];

/** Later planes have no characters of any script. */
const POINTS_END = 0x4_0000;
/** These stand for "no script", and their extensions would be fewer characters. */
const NO_SCRIPT = /^(?:Common|Zyyy|Inherited|Zinh|Qaai|Unknown|Zzzz)$/u;

class ScriptTable {
  /** Has at most one entry for each name of a script. */
  readonly #ranges = new Map<string, readonly Range[]>();
  #characters: string | undefined;

  /** Returns ascending ranges, or `undefined` if no script has this name. The first call for a script takes some 2 ms. */
  rangesOf(name: string): readonly Range[] | undefined {
    const known = this.#ranges.get(name);
    if (known !== undefined) return known;
    const runs = runsOf(name);
    if (runs === undefined) return undefined;
    this.#characters ??= allCharacters();
    const ranges = Array.from(this.#characters.matchAll(runs), ([run]): Range => {
      const last = Array.from(run.slice(-2)).at(-1)!;
      return [run.codePointAt(0)!, last.codePointAt(0)!];
    });
    this.#ranges.set(name, ranges);
    return ranges;
  }
}

export const SCRIPTS: ScriptTable = new ScriptTable();

function runsOf(name: string): RegExp | undefined {
  if (!/^\w+$/u.test(name) || NO_SCRIPT.test(name)) return undefined;
  try {
    return new RegExp(String.raw`[\p{sc=${name}}\p{scx=${name}}]+`, "gu");
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

/** The characters in order. Gaps become a space and runs of ideographs keep only their ends, which shortens each search. */
function allCharacters(): string {
  const block = new Uint32Array(0x800);
  let text = "";
  for (let first = 0; first < POINTS_END; first += block.length) {
    const isSurrogate = first === 0xd800;
    if (!isSurrogate) text += String.fromCodePoint(...block.map((_, at) => first + at));
  }
  return text
    .replaceAll(/[\p{Cn}\p{Co}]+/gu, " ")
    .replaceAll(/(\p{Unified_Ideograph})\p{Unified_Ideograph}+(?=\p{Unified_Ideograph})/gu, "$1");
}
