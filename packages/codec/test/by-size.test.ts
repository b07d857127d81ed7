import { type Turns } from "@kvs/env";
import { describe, expect, test } from "vitest";
import { checkDocumentSoon, decodeExactListedSoon, decodeExactSoon } from "../src/by-size.ts";
import { encodeDocument } from "../src/document-encode.ts";
import { SHORT_DOCUMENT_BYTES } from "../src/document-members.ts";
import { MinKey } from "../src/value-classes.ts";

const ON: Turns = { wait: () => undefined };
const OFF: Turns = { ...ON, shortDocument: { isOn: false, noteTaken: () => undefined } };

describe.each([
  ["a short document is handled at once", 1, ON, false],
  ["a long document gives a promise", SHORT_DOCUMENT_BYTES, ON, true],
  ["without the shortcut a short document gives a promise", 1, OFF, true],
])("%s", (_name, length, turns, isPromise) => {
  const document = { text: "x".repeat(length), list: [1, new MinKey()] };
  const bytes = encodeDocument(document);

  test.each<[string, () => unknown, unknown]>([
    ["the check", () => checkDocumentSoon(bytes, turns), undefined],
    ["all values", () => decodeExactSoon(bytes, { valuesMax: 5 }, turns), document],
    ["one value too many", () => decodeExactSoon(bytes, { valuesMax: 4 }, turns), undefined],
    ["a listed value", () => decodeExactListedSoon(bytes, turns), document],
  ])("%s", async (_form, call, expected) => {
    const result = call();

    expect(result instanceof Promise).toBe(isPromise);
    expect(await result).toEqual(expected);
  });

  test("a document that is cut short is refused", async () => {
    const check = async (): Promise<void> => checkDocumentSoon(bytes.subarray(0, -1), turns);

    await expect(check()).rejects.toMatchObject({ code: "CODEC_TRUNCATED" });
  });
});
