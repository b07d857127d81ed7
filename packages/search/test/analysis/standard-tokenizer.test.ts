import { expect, test } from "vitest";
import { pastGap, standardTokenizer, tokenEnd } from "../../src/analysis/standard-tokenizer.ts";

function spansByRules(text: string, lengthMax: number): number[] {
  const spans: number[] = [];
  for (let at = 0; at < text.length;) {
    const end = tokenEnd(text, at, lengthMax);
    if (end > at) spans.push(at, end);
    at = end > at ? end : pastGap(text, at, lengthMax);
  }
  return spans;
}

test.each([2, 3, 255])(
  "words of up to %i characters end at punctuation as the full rules say",
  (lengthMax) => {
    const characters = "a1 '.:,;_#\"é\u0301\u05d0".split("");
    let texts = [""];
    for (let length = 0; length < 4; length++)
      texts = texts.flatMap((text) => characters.map((next) => text + next));

    const differing = texts.filter((text) => {
      const spans: number[] = [];
      standardTokenizer(lengthMax)(text, (start, end) => void spans.push(start, end))(
        0,
        text.length,
      );
      return spans.join() !== spansByRules(text, lengthMax).join();
    });

    expect(differing).toEqual([]);
  },
);
