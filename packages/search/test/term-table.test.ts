import { expect, test } from "vitest";
import { TermTable } from "../src/term-table.ts";
import { NEVER_WAITS, randomOf } from "./postings/index-fixture.ts";

async function sortedTerms(table: TermTable): Promise<string[]> {
  const entries = await table.sorted([0], NEVER_WAITS);
  return Array.from(entries, (entry) =>
    Buffer.from(table.bytes.subarray(table.from(entry), table.to(entry))).toString("hex"),
  );
}

test("a table has each term once, and sorts them by their UTF-8", async () => {
  const below = randomOf(1);
  const letters = ["\0", "a", "b", "é", "€", "𝒳"];
  const terms = Array.from({ length: 5000 }, () =>
    Array.from({ length: below(7) }, () => letters[below(6)]).join(""),
  );
  const table = new TermTable();

  for (const term of terms) table.entryOf(0, `«${term}»`, 1, term.length + 1);

  expect(await sortedTerms(table)).toEqual(
    [...new Set(terms)].map((term) => Buffer.from(term).toString("hex")).toSorted(),
  );
});

test("terms that all have one hash are still told apart", async () => {
  const mix = (hash: number, word: number): number => {
    const product = Math.imul(hash ^ word, 0x9e37_79b1);
    return product ^ (product >>> 15);
  };
  // The second word of each term cancels the hash of what precedes it.
  const terms = Array.from(
    { length: 300 },
    (_, first) => new Uint8Array(Int32Array.of(first, mix(mix(0, 8), first)).buffer),
  );
  const table = new TermTable();

  const entries = terms.map((term) => table.entryOfBytes(0, term));

  expect(terms.map((term) => table.entryOfBytes(0, term))).toEqual(entries);
  expect(await sortedTerms(table)).toEqual(
    terms.map((term) => Buffer.from(term).toString("hex")).toSorted(),
  );
});
