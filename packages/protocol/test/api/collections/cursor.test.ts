import { expect, test } from "vitest";
import { readAll } from "../../../src/api/collections/cursor.ts";
import { type FoundDocument } from "../../../src/data/encoded.ts";

test("reading all asks for the next step before it decodes the one that has come", async () => {
  const events: string[] = [];
  const item: FoundDocument = {
    data: new Uint8Array(0),
    get whole() {
      return { at: events.push("decoded") };
    },
  };
  let steps = 0;

  await readAll(() => ({
    next: async () => ({ items: [item], isEnd: ++steps === 2 }),
    readAhead: () => Promise.resolve().then(() => void events.push("asked")),
    close: async () => void events.push("closed"),
  }));

  expect(events).toEqual(["asked", "decoded", "decoded", "closed"]);
});
