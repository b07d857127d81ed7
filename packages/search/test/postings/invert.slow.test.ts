import { toHex } from "@kvs/codec/internal";
import { createRandom } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { type AnalyzedField } from "../../src/index.ts";
import { MapIndex, idOf } from "./index-fixture.ts";

/** The rows of an index of these documents, in hexadecimal. */
async function storedRows(documents: readonly AnalyzedField[][]): Promise<string[]> {
  const index = new MapIndex();
  await index.replace(documents.map((fields, at) => ({ id: idOf(at), document: { fields } })));
  return Array.from(index.map, ([key, value]) => `${key} ${toHex(value)}`);
}

function withoutNumbers(documents: readonly AnalyzedField[][]): AnalyzedField[][] {
  return documents.map((fields) => fields.map((field) => ({ ...field, numbers: undefined })));
}

/** Words 0 to 9 share their slots with words 10 to 19, whose numbers exceed 32 bits. */
function numberOfWord(word: number): number {
  return 2 * (1 + (word % 10)) + (word < 10 ? 0 : 2 ** 33);
}

test("the numbers of terms change no stored byte if terms share a slot", async () => {
  const random = createRandom(1);
  const fieldOf = (name: string): AnalyzedField => {
    const words = Array.from({ length: 30 }, () => random.below(20));
    return {
      name,
      terms: words.map((word) => `word${word}`),
      numbers: words.map((word) => (random.below(10) === 0 ? 0 : numberOfWord(word))),
      positions: words.map((_, at) => at),
    };
  };
  const documents = Array.from({ length: 100 }, () => [fieldOf("title"), fieldOf("body")]);

  expect(await storedRows(documents)).toEqual(await storedRows(withoutNumbers(documents)));
});

test("the numbers of terms change no stored byte if fields share a slot", async () => {
  const fields = Array.from({ length: 66_000 }, (_, at) => ({
    name: `field${at}`,
    terms: ["word"],
    numbers: [2],
  }));

  expect(await storedRows([fields])).toEqual(await storedRows(withoutNumbers([fields])));
});
