import { TurnBudget } from "@kvs/env";
import { deepStrictEqual } from "node:assert/strict"; // not misled by a member named constructor
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ByteWriter } from "../src/byte-writer.ts";
import { decodeDocument } from "../src/document-decode.ts";
import { encodeDocument } from "../src/document-encode.ts";
import {
  MemberNames,
  appendMembers,
  joinMembers,
  decodeMembers,
  decodeExactMembersInTurns,
  decodeExactMembers,
  prependMember,
  decodedSizeInTurns,
  takeMember,
  takeMemberInTurns,
  writeWithoutMember,
} from "../src/document-members.ts";
import { checkDocumentInTurns } from "../src/document-scan.ts";
import { type DocumentObject } from "../src/document-value.ts";
import { document } from "./arbitrary.ts";
import { errorOf } from "./hostile.ts";

/** A clock on which each look finds its turn used up, so that whatever can be cut is cut. */
function impatientBudget(): { readonly budget: TurnBudget; readonly turns: () => number } {
  let nowMs = 0;
  let turns = 0;
  const clock = {
    monotonicMs: () => (nowMs += 3),
    defer: (callback: () => void) => {
      turns++;
      queueMicrotask(callback);
    },
  } as unknown as ConstructorParameters<typeof TurnBudget>[0];
  return { budget: new TurnBudget(clock), turns: () => turns };
}

const objects = fc.dictionary(fc.string(), document, { maxKeys: 12 });

test("members that are asked for are decoded as in the whole document", async () => {
  const { budget } = impatientBudget();
  await fc.assert(
    fc.property(objects, fc.array(fc.string(), { maxLength: 10 }), async (object, others) => {
      const bytes = encodeDocument(object);
      const asked = new Set([...Object.keys(object).filter((_, at) => at % 2 === 0), ...others]);
      const whole = Object.entries(decodeDocument(bytes) as DocumentObject);
      const expected = Object.fromEntries(whole.filter(([name]) => asked.has(name)));

      deepStrictEqual(decodeMembers(bytes, new MemberNames(asked)), expected);
      deepStrictEqual(
        await decodeExactMembersInTurns(bytes, new MemberNames(asked), budget),
        decodeExactMembers(bytes, new MemberNames(asked)),
      );
    }),
  );
});

test("encoded values are joined to an object, without those that are absent", () => {
  const bytes = joinMembers([["a", encodeDocument(1)], ["b"], ["c", encodeDocument([])]]);

  deepStrictEqual(bytes, encodeDocument({ a: 1, c: [] }));
});

test("an object is taken apart and joined again", async () => {
  const { budget } = impatientBudget();
  await fc.assert(
    fc.property(objects, document, async (others, id) => {
      const { _id, ...object } = others;
      const bytes = appendMembers(encodeDocument(object), 1, [
        encodeDocument("_id"),
        encodeDocument(id),
      ]);
      const writer = new ByteWriter();
      prependMember(writer, "_id", id, encodeDocument(object));

      deepStrictEqual(
        decodeDocument(bytes),
        decodeDocument(encodeDocument({ ...object, _id: id })),
      );
      deepStrictEqual(decodeDocument(writer.view()), decodeDocument(bytes));
      const { value, rest } = await takeMemberInTurns(bytes, "_id", budget);
      deepStrictEqual(value, decodeDocument(encodeDocument(id)));
      deepStrictEqual(rest, encodeDocument(object));
      deepStrictEqual(takeMember(bytes, "_id"), { value, rest });
      deepStrictEqual(takeMember(rest, "_id"), { value: undefined, rest });
      const all = new ByteWriter();
      for (const each of [bytes, rest])
        writeWithoutMember(all, each, new MemberNames(new Set(["_id"])));
      deepStrictEqual(all.view(), Uint8Array.from([...rest, ...rest]));
    }),
  );
});

test("a document with very many values is checked and decoded over many turns", async () => {
  const { budget, turns } = impatientBudget();
  const many = Object.fromEntries(Array.from({ length: 60_000 }, (_, at) => [`m${at}`, [at]]));
  const bytes = encodeDocument({ many, last: 1 });

  await checkDocumentInTurns(bytes, budget);
  expect(turns()).toBeGreaterThan(10);
  const before = turns();
  const found = await decodeExactMembersInTurns(bytes, new MemberNames(new Set(["many"])), budget);
  expect(turns() - before).toBeGreaterThan(20);
  expect(found).toEqual({ many });
});

test("damage that leads beyond the bytes is found", () => {
  const bytes = encodeDocument({ a: [1, 2, 3], b: "text", c: 1 });
  const names = new MemberNames(new Set(["c"]));

  for (let length = 1; length < bytes.length; length++) {
    expect(errorOf(() => decodeMembers(bytes.slice(0, length), names))).toBe("CODEC_TRUNCATED");
  }
});

test("the rest of a long document is copied in slices", async () => {
  const bytes = encodeDocument({ a: "abc".repeat(400_000), _id: "x", b: "def".repeat(400_000) });
  let waits = 0;

  const taken = await takeMemberInTurns(bytes, "_id", { wait: () => void waits++ });

  deepStrictEqual(taken, takeMember(bytes, "_id"));
  expect(waits).toBe(4);
});

test("the decoded size of a list is that of its elements, whatever they are", async () => {
  const sizeOf = (value: unknown): Promise<number> =>
    decodedSizeInTurns(encodeDocument(value as DocumentObject), { wait: () => undefined });
  const dates = [0, 1, -1].map((ms) => new Date(ms));
  const values = [{}, [], "é".repeat(20), new Uint8Array(300), ...dates, 0.5, { a: null }];

  const sizes = await Promise.all(values.map(sizeOf));

  expect(sizes).toEqual([72, 48, 72, 516, 128, 128, 128, 16, 137]);
  expect(await sizeOf(values)).toBe(sizes.reduce((sum, size) => sum + size, 200));
});

test("a long list or object that is taken out is not decoded", async () => {
  const text = "x".repeat(40_000);
  for (const [_id, value] of [
    [[text], []],
    [{ text }, {}],
    [text, text],
  ]) {
    const taken = await takeMemberInTurns(encodeDocument({ _id }), "_id", {
      wait: () => undefined,
    });
    expect(taken.value).toEqual(value);
  }
});

test.each(["", "a".repeat(31), "a".repeat(32), "zoë", "\u0141", 7])(
  "a member %j in front is encoded as in a document",
  (id) => {
    const writer = new ByteWriter();

    prependMember(writer, "_id", id, encodeDocument({ a: 1 }));

    expect(writer.view()).toEqual(encodeDocument({ _id: id, a: 1 }));
  },
);

test("a long text is decoded in slices, which end between characters", async () => {
  const value = { a: [`x${"\uFEFF😀".repeat(300_000)}`, 1n], b: "y" };
  let pauses = 0;

  const decoded = await decodeExactMembersInTurns(
    encodeDocument(value),
    new MemberNames(new Set(["a", "b"])),
    {
      wait: () => void pauses++,
    },
  );

  expect(decoded).toEqual(value);
  expect(pauses).toBeGreaterThanOrEqual(4);
});
