import { type LiveDocument } from "@kvs/protocol";
import { expect, test } from "vitest";
import { ResultHistory } from "../../../src/engine/live/result-history.ts";

/** Each letter is a document of 50 bytes. A capital letter is another content of the same document. */
function resultOf(letters: string): LiveDocument[] {
  return letters.split("").map((letter) => ({
    key: letter.toLowerCase(),
    data: new Uint8Array(50).fill(letter.charCodeAt(0)),
  }));
}

test.for([
  ["abc", "abc", ""],
  ["abc", "ac", "-1"],
  ["abc", "ab", "-2"],
  ["ac", "abc", "+1b"],
  ["abc", "aBc", "-1 +1b"],
  ["abc", "cab", "+0c -3"],
  ["ab", "xAb", "-0 +0x +1a"],
] as const)("the step from %s to %s has only the edits '%s'", ([before, after, expected]) => {
  const history = new ResultHistory(resultOf(before), 1, 1000);

  const hasStep = history.advance(resultOf(after), 2);

  const edits = history.stepsAfter(1)!.flatMap((step) => step.edits);
  const shown = edits.map(({ index, document }) =>
    document === undefined ? `-${index}` : `+${index}${document.key}`,
  );
  expect([hasStep, shown.join(" ")]).toEqual([expected !== "", expected]);
});

test.for([
  { bytesMax: 600, kept: [2, 3, 4] },
  { bytesMax: 599, kept: [3, 4] },
  { bytesMax: 1, kept: [4] },
])("a history of $bytesMax bytes keeps the steps $kept", ({ bytesMax, kept }) => {
  const history = new ResultHistory([], 1, bytesMax);

  for (const [at, letters] of ["a", "ab", "abc"].entries())
    history.advance(resultOf(letters), at + 2);

  expect(history.stepsAfter(kept[0]! - 1)?.map(({ version }) => version)).toEqual(kept);
  expect([history.stepsAfter(kept[0]! - 2), history.bytes]).toEqual([undefined, 200 * kept.length]);
});

test("forgetUntil forgets the step of that version, and keeps the later ones", () => {
  const history = new ResultHistory([], 1, 1000);
  history.advance(resultOf("a"), 2);
  history.advance(resultOf("ab"), 3);

  history.forgetUntil(2);

  expect([history.stepsAfter(1), history.stepsAfter(2)]).toMatchObject([
    undefined,
    [{ version: 3 }],
  ]);
});
