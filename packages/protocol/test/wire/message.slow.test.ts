import { type DocumentValue, encodeDocument } from "@kvs/codec";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import * as z from "zod/mini";
import { MessageSchema, countSchema, packMessage } from "../../src/wire/message.ts";
import { fromHex, toHex } from "../hex.ts";

const SOURCES = new URL("../../src/", import.meta.url).href;

interface Example {
  readonly id: number;
  readonly name?: string;
  readonly tags: readonly string[];
}

const EXAMPLE = new MessageSchema<Example>("an example", { maxBytes: 400 }, () => ({
  id: countSchema(),
  name: z.optional(z.string()),
  tags: z.array(z.string()),
}));

test("messages are the bytes that earlier programs write and read", () => {
  const integers = [0, 31, 32, 63, 64, 127, 128, 255, 256, 65_535, 65_536].concat([
    2 ** 31,
    2 ** 32 - 1,
    2 ** 32,
    2 ** 40 + 1,
    Number.MAX_SAFE_INTEGER,
  ]);
  const texts = [0, 1, 31, 32, 63, 64, 255, 256, 70_000].flatMap((length) => [
    "a".repeat(length),
    "ü€\u{1F600}".repeat(length),
  ]);
  const many = Object.fromEntries(integers.map((each) => [`member ${each}`, each]));
  const messages = [
    {},
    { integers, texts, many },
    { list: Array(20).fill({ flag: true, no: null }) },
  ];

  for (const message of messages) {
    const expected = Buffer.from(encodeDocument(message as DocumentValue));
    expect(Buffer.from(packMessage(message)).toString("hex")).toBe(expected.toString("hex"));
  }
});

test("a member that is undefined is left out", () => {
  const message = { id: 1, name: undefined, within: [{ name: undefined }] };

  expect(toHex(packMessage(message))).toBe(toHex(encodeDocument({ id: 1, within: [{}] })));
});

test("integers of 64 bits are numbers, in each form that msgpack has", () => {
  for (const id of ["07", "cc 07", "cd 00 07", "ce 00 00 00 07", "cf 00 00 00 00 00 00 00 07"]) {
    expect(EXAMPLE.read(fromHex(`82 a2 69 64 ${id} a4 74 61 67 73 90`))).toEqual({
      id: 7,
      tags: [],
    });
  }
  const large = encodeDocument({ id: 2 ** 52 + 1, tags: [] });
  expect(EXAMPLE.read(large)).toEqual({ id: 2 ** 52 + 1, tags: [] });
});

describe("what msgpackr would take is refused before it sees it", () => {
  test.each([
    ["a record of its own", "d4 72 40 91 a2 69 64 07", "CODEC_"],
    ["its extension for undefined", "82 a2 69 64 d4 00 00 a4 74 61 67 73 90", "CODEC_"],
    ["a member that comes twice", "82 a2 69 64 07 a2 69 64 08", "CODEC_DUPLICATE_NAME"],
    ["a list that is longer than its bytes", "81 a4 74 61 67 73 dd ff ff ff ff", "CODEC_TRUNCATED"],
    ["a list in a list, and so on", `81 a1 78 ${"91 ".repeat(300)}00`, "CODEC_TOO_DEEP"],
    ["too many bytes", `81 a1 78 da 01 90 ${"20 ".repeat(400)}`, "CODEC_TOO_LARGE"],
  ])("%s", (_what, hex, code) => {
    expect(() => EXAMPLE.read(fromHex(hex.trim()))).toThrow(code);
  });
});

test("texts of errors that an application sets for all of zod do not change ours", () => {
  const before = z.config().customError;
  onTestFinished(() => void z.config({ customError: before }));
  z.config({ customError: () => "falsch" });

  expect(() => EXAMPLE.check({ id: -1, tags: [] })).toThrow(
    "PROTOCOL_MALFORMED: an example is malformed: id must be at least 0, but got -1",
  );
});

test("msgpackr and zod use neither clock nor chance, and compile no code", async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [
    "--input-type=module",
    "--eval",
    `const used = [];
    const trap = (name) => (target, ...rest) => (used.push(name), Reflect[name](target, ...rest));
    const watch = (owner, name) => {
      owner[name] = new Proxy(owner[name], { apply: trap("apply"), construct: trap("construct") });
    };
    const globals = ["Date", "Function", "fetch", "queueMicrotask", "setImmediate", "setTimeout"];
    for (const name of globals) watch(globalThis, name);
    for (const [owner, name] of [[Date, "now"], [Math, "random"], [performance, "now"]]) watch(owner, name);
    const { helloDocument, readClusterStatus, readHello } = await import("${SOURCES}internal.ts");
    const { packMessage } = await import("${SOURCES}wire/message.ts");
    const hello = { versions: [1], database: "app", client: "test".repeat(30) };
    const read = readHello(packMessage(helloDocument(hello)));
    try {
      readClusterStatus(packMessage({ clusterId: -1 }));
    } catch ({ code }) {
      console.log(JSON.stringify([read, code, used]));
    }`,
  ]);

  const hello = { versions: [1], database: "app", client: "test".repeat(30) };
  expect(JSON.parse(stdout)).toEqual([hello, "PROTOCOL_MALFORMED", []]);
});
