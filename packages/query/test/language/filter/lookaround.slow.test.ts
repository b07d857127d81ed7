import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { CompiledRegex, fromPattern } from "../../../src/language/filter/regular-expression.ts";

function compiled(pattern: string, options = ""): CompiledRegex {
  return new CompiledRegex(fromPattern(pattern, options, "filter"));
}

function firstMatch(pattern: string, text: string, from = 0): unknown[] | undefined {
  const matcher = compiled(pattern).matcher(text);
  if (!matcher.find(from)) return undefined;
  const groups = Array.from({ length: matcher.groupCount() }, (_, at) => matcher.group(at + 1));
  return [matcher.start(), text.slice(matcher.start(), matcher.end()), ...groups];
}

test("generated patterns find what JavaScript's own engine finds", () => {
  const random = createRandom(7);
  const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)]!;
  const several = (most: number, make: () => string): string =>
    Array.from({ length: 1 + random.below(most) }, make).join("");
  const character = (): string => pick(["a", "b", "😀", ".", "[^a]", "[(?=]"]);
  const atom = (depth: number): string => {
    const kind = random.below(depth === 0 ? 50 : 100) / 100;
    if (kind < 0.4) return character() + pick(["", "", "*", "+", "?", "*?", "{2}"]);
    if (kind < 0.5) return pick(["^", "$", "\\b"]);
    const inner = several(2, () => atom(depth - 1)) + pick(["", "", `|${character()}`]);
    if (kind < 0.85) return `${pick(["(?=", "(?!", "(?<=", "(?<!"])}${inner})`;
    return `(?:(?:${inner})${character()})${pick(["", "*", "{2}"])}`;
  };
  const differences = [];

  for (let round = 0; round < 250; round++) {
    const pattern = `(?!x)${several(3, () => atom(2))}`;
    const [ours, theirs] = [compiled(pattern), new RegExp(pattern, "uy")];
    for (let tries = 0; tries < 8; tries++) {
      const characters = Array.from({ length: tries }, () => pick(["a", "a", "b", " ", "😀", "="]));
      const text = characters.join("");
      const starts = [...characters, ""].map((_, at) => characters.slice(0, at).join("").length);
      const match = starts.map((at) => ((theirs.lastIndex = at), theirs.exec(text))).find(Boolean);
      const matcher = ours.matcher(text);
      const found = [ours.test(text), matcher.find(0) && [matcher.start(), matcher.end()]];
      const wanted = match ? [true, [match.index, match.index + match[0].length]] : [false, false];
      if (JSON.stringify(found) !== JSON.stringify(wanted))
        differences.push({ pattern, text, found });
    }
  }

  expect(differences.slice(0, 3)).toEqual([]);
});

test("options reach into a lookaround, and $ holds before a last line feed", () => {
  expect(compiled("^(?!foo)", "i").test("FOOD")).toBe(false);
  expect(compiled("(?i)(?<=a)B").test("Ab")).toBe(true);
  expect(compiled("^(?=b)", "m").test("a\nb")).toBe(true);
  expect(compiled("a(?!$)").test("a\n")).toBe(false);
  expect(compiled("a$(?=\\n)").test("a\n")).toBe(true);
  expect(compiled("(?=a)*a(?![^\\s\\S])(?=b){0}").test("a")).toBe(true);
  expect(compiled("\\Q(?=\\E(?!b)").test("(?=a")).toBe(true);
});

test("groups keep their numbers, and one within a lookaround that holds is refused where it is asked for", () => {
  expect(firstMatch("(?<=a)(b)(?!(x))(c)?(d)", "bd abd")).toEqual([4, "bd", "b", null, null, "d"]);
  expect(firstMatch("(?<=a)b", "abab", 2)).toEqual([3, "b"]);
  expect(compiled("(?=(a))").test("a")).toBe(true);
  expect(() => firstMatch("(?=(a))", "a")).toThrow("QUERY_BAD_REGEX");
  expect(() => compiled("(?=a)".repeat(33))).toThrow("at most 32");
});

test("pauses grow with the length of the text, and not with its square", async () => {
  const regex = compiled("(?=(a+)+c)(?=.*b)");
  const pausesFor = async (length: number): Promise<number> => {
    let pauses = 0;
    const turns = { wait: (): undefined => void pauses++ };
    expect(await regex.testInTurns(`${"a".repeat(length)}c`, turns)).toBe(false);
    return pauses;
  };

  const [short, long] = [await pausesFor(20_000), await pausesFor(80_000)];

  expect(short).toBeGreaterThan(3);
  expect(long).toBeLessThan(6 * short);
  expect(() => regex.test("a".repeat(1 << 20))).toThrow("QUERY_TEXT_TOO_LONG");
});
