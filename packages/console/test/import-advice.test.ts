import { readSource } from "@kvs/transfer";
import { expect, test } from "vitest";
import { inWordsOfForm } from "../src/pages/data/import-file.ts";

/** Reads a file to its end, and returns its hints or the error that stopped it. */
async function adviceOn(path: string, text: string): Promise<string> {
  async function* open(): AsyncGenerator<Uint8Array> {
    yield new TextEncoder().encode(text);
  }
  try {
    const source = readSource({ path, isRepeatable: true, open }, {});
    const records = [];
    for await (const record of source.records) records.push(record);
    return source.hints().join("\n");
  } catch (error) {
    return (error as Error).message;
  }
}

test.each([
  [
    "prices.csv",
    "name;price\nCoffee;1.234\nTea;2.345\n",
    "under “Options”, choose the decimal mark “.” or the decimal mark “,”",
  ],
  ["people.csv", '[{"name": "Ada"}]', "under “Options”, choose the format json"],
  ["born.csv", "name,born\nAda,10.12.1815\nZoe,31.01.1990\n", "the type “dmy” for born"],
  [
    "joined.csv",
    "name,joined\nAda,2020-01-02\n",
    'the values of joined look like dates ("2020-01-02" in line 2), but are stored as strings; to convert them, use the type “date” for joined',
  ],
  ["due.csv", "name,due day\nAda,01/02/2026\n", "use the type “dmy” or “mdy” for due day"],
])(
  "the advice on %s names the fields of the import form, and no flag of kvsctl",
  async (path, text, expected) => {
    const advice = inWordsOfForm(await adviceOn(path, text));

    expect(advice).toContain(expected);
    expect(advice).not.toMatch(/--|\bpass\b/);
  },
);
