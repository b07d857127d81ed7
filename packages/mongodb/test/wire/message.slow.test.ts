import {
  Double,
  ObjectId,
  concatBytes,
  decodeExact,
  encodeDocument,
  encodeUtf8,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { Encoded } from "@kvs/protocol";
import { toyCompressors } from "@kvs/sim/internal";
import * as bson from "bson";
import * as zlib from "node:zlib";
import { expect, test } from "vitest";
import { Found, FoundBatch } from "../../src/wire/bson.ts";
import { crc32c } from "../../src/wire/crc32c.ts";
import {
  MessageReader,
  type Request,
  commonCompressors,
  readRequest,
  writeReply,
} from "../../src/wire/message.ts";
import { bsonOf, flipped, hexOf, patched } from "./generated.ts";

const environment = createNodeEnvironment();
const read = async (bytes: Uint8Array, maxBytes?: number): Promise<Request> =>
  readRequest(environment, bytes, maxBytes);

async function replyBytes(...parameters: Parameters<typeof writeReply>): Promise<Uint8Array> {
  const written = await writeReply(...parameters);
  return Array.isArray(written) ? concatBytes(written) : written;
}

const ints = (...values: number[]): Uint8Array => new Uint8Array(Int32Array.from(values).buffer);
const intsOf = (bytes: Uint8Array, count: number): number[] =>
  Array.from(new Int32Array(bytes.slice(0, 4 * count).buffer));

/** A message with the id 7. */
function framed(operation: number, ...parts: Uint8Array[]): Uint8Array {
  const rest = concatBytes(parts);
  return concatBytes([ints(16 + rest.length, 7, 0, operation), rest]);
}

function message(flags: number, ...sections: Uint8Array[]): Uint8Array {
  if ((flags & 1) === 0) return framed(2013, ints(flags), ...sections);
  const covered = framed(2013, ints(flags), ...sections, ints(0)).subarray(0, -4);
  return concatBytes([covered, ints(crc32c(covered))]);
}

const command = (body: object): Uint8Array => concatBytes([Uint8Array.of(0), bsonOf(body)]);

function sequence(name: string, documents: readonly object[]): Uint8Array {
  const rest = concatBytes([encodeUtf8(`${name}\0`), ...documents.map((each) => bsonOf(each))]);
  return concatBytes([Uint8Array.of(1), ints(4 + rest.length), rest]);
}

function query(namespace: string, body: object): Uint8Array {
  return framed(2004, ints(4), encodeUtf8(`${namespace}\0`), ints(0, -1), bsonOf(body));
}

const PACKERS = new Map<number, (plain: Uint8Array) => Uint8Array>([
  [2, zlib.deflateSync],
  [3, zlib.zstdCompressSync],
]);

function compressed(id: number, plain: Uint8Array, stated = plain.length - 16): Uint8Array {
  const rest = plain.subarray(16);
  const packed = PACKERS.get(id)?.(rest) ?? rest;
  return framed(2012, ints(intsOf(plain, 4)[3]!, stated), Uint8Array.of(id), packed);
}

const PING = command({ ping: 1, $db: "admin" });
const INSERT = [sequence("documents", [{ a: 1 }, { b: 2n }]), command({ insert: "c", $db: "d" })];

test("CRC-32C has its published check value, also in pieces", () => {
  expect(crc32c(encodeUtf8("123456789")) >>> 0).toBe(0xe306_9283);
  expect(crc32c(encodeUtf8("6789"), crc32c(encodeUtf8("12345"))) >>> 0).toBe(0xe306_9283);
});

test.each([1, 3, 50, 1000])("chunks of %i bytes give whole messages", (chunkBytes) => {
  const sent = [message(0, PING), message(1, ...INSERT), message(0, PING)];
  const stream = concatBytes([...sent, sent[1]!.subarray(0, 20)]);
  const reader = new MessageReader();
  const got: Uint8Array[] = [];

  for (let from = 0; from < stream.length; from += chunkBytes) {
    reader.push(stream.slice(from, from + chunkBytes));
    for (let next = reader.next(); next !== undefined; next = reader.next()) got.push(next);
  }

  expect(got).toEqual(sent);
  expect(reader.bufferedBytes).toBe(20);
});

test.each([-1, 15, 101])("a stated length of %i is refused at once", (length) => {
  const reader = new MessageReader(100);

  reader.push(ints(length));

  expect(() => reader.next()).toThrow(/MONGODB_MESSAGE/);
});

test("a command has its members in order, and those of sequences last", async () => {
  const { body, ...request } = await read(message(1, ...INSERT));

  expect(request).toMatchObject({ id: 7, database: "d", isLegacy: false, refusal: undefined });
  expect(body.names).toEqual(["insert", "$db", "documents"]);
  expect(body.list("documents")).toEqual([encodeDocument({ a: 1 }), encodeDocument({ b: 2n })]);
  expect(body.value("documents")).toEqual([{ a: 1 }, { b: 2n }]);
  expect(body.stored("documents")).toEqual(encodeDocument([{ a: 1 }, { b: 2n }]));
  expect([body.value("insert"), body.list("insert"), body.stored("x")]).toEqual([
    "c",
    undefined,
    undefined,
  ]);
});

test.each([
  [0, true, false],
  [2, false, false],
  [0x1_0000, true, true],
  [0x40_0000, true, false],
])("the flags %i say whether and how to answer", async (flags, wantsAnswer, allowsExhaust) => {
  expect(await read(message(flags, PING))).toMatchObject({ wantsAnswer, allowsExhaust });
});

test.each([
  ["unknown required flags", message(4, PING)],
  ["checksum is wrong", patched(message(1, PING), "ping", "pong")],
  ["checksum is wrong", compressed(2, patched(message(1, PING), "ping", "pong"))],
  ["no command", message(0, INSERT[0]!)],
  ["too many sections", message(0, PING, PING)],
  ["unknown kind", message(0, PING, Uint8Array.of(2))],
  ["invalid length", message(0, PING, Uint8Array.of(1), ints(-1))],
  [
    "more than 1024 fields",
    message(0, command(new Map(Array.from({ length: 1025 }, (_, n) => [`${n}`, n])))),
  ],
  ["opcode 2002", framed(2002, ints(0))],
  ["opcode 2012", compressed(2, compressed(2, message(0, PING)))],
  ["compressor 4", compressed(4, message(0, PING))],
  ["48000001 bytes", compressed(2, message(0, PING), 48_000_001 - 16)],
  ["damaged", compressed(2, message(0, PING), 10)],
  ["damaged", compressed(3, message(0, PING), 1000)],
  ["length does not match", compressed(0, message(0, PING), 10)],
])("a broken frame ends the connection: %s", async (problem, sent) => {
  await expect(read(sent)).rejects.toThrow(new RegExp(`^MONGODB_MESSAGE.*${problem}`));
});

test("a command without a database, or with a member twice, has a refusal", async () => {
  const nowhere = await read(message(0, command({ ping: 1, $db: 1 })));
  const twice = await read(message(0, ...INSERT, INSERT[0]!));

  expect(nowhere.refusal).toMatchObject({ details: { path: "$db" } });
  expect(twice.refusal).toMatchObject({ code: "CODEC_DUPLICATE_NAME" });
});

test.each([2, 3000])("of %i documents, one with code fails only its member", async (count) => {
  const documents: object[] = Array.from({ length: count }, (_, n) => ({ n, t: "x".repeat(50) }));
  const updates = documents.with(1, { u: new bson.Code("f()") });
  const sent = message(1, command({ documents, $db: "d" }), sequence("updates", updates));

  const { body } = await read(sent);

  expect(body.list("documents")!.map((each) => decodeExact(each))).toEqual(documents);
  expect(() => body.list("updates")).toThrow(/CODEC_UNSUPPORTED: "updates.1.u" .* JavaScript code/);
});

test("a long member is refused in a form that would take one long turn to make", async () => {
  const long = [{ text: "x".repeat(1 << 20) }];

  const { body } = await read(message(0, command({ indexes: long }), sequence("lsid", long)));

  expect(() => body.stored("lsid")).toThrow("CODEC_TOO_LARGE");
  expect(() => body.value("lsid")).toThrow("CODEC_TOO_LARGE");
  expect(() => body.list("indexes")).toThrow("CODEC_TOO_LARGE");
});

test("a long document is converted over several turns", async () => {
  const filter = { list: Array.from({ length: 30_000 }, (_, index) => index) };
  let nowMs = 0;
  let turnCount = 0;
  const clock = Object.assign(Object.create(null) as typeof environment.clock, {
    monotonicMs: () => (nowMs += 10),
    defer: (action: () => void) => environment.clock.defer(() => (turnCount++, action())),
    schedule: environment.clock.schedule.bind(environment.clock),
  });

  const { body } = await readRequest({ ...environment, clock }, message(0, command({ filter })));

  expect(turnCount).toBeGreaterThan(10);
  expect(hexOf(body.stored("filter")!)).toBe(hexOf(encodeDocument(filter)));
});

test("cut short or with a flipped bit, a message gives only typed errors", async () => {
  const whole = [message(0, ...INSERT), query("a.$cmd", { $query: { a: [1] } })];
  const inputs = [...whole, compressed(3, whole[0]!)].flatMap((bytes) => [
    ...flipped(bytes),
    ...Array.from(bytes.subarray(16), (_, length) => bytes.slice(0, 16 + length)),
  ]);
  const untyped: unknown[] = [];

  for (const bytes of inputs) {
    await read(bytes)
      .then(({ body }) => body.names.map((name) => [body.list(name), body.value(name)]))
      .catch((error: unknown) => isKvsError(error) || untyped.push(error));
  }

  expect(untyped).toEqual([]);
});

test("a reply holds values, encoded values and found documents, and ok as a double", async () => {
  const request = await read(message(0, PING));
  const _id = "60a000000000000000000001";
  const batch = [new Found({ id: "x", data: encodeDocument({ n: 1 }) }), undefined];
  const value = new Encoded(encodeDocument([new Double(2)]));

  const reply = { cursor: { batch, id: 0n }, value, no: undefined, _id: new ObjectId(_id) };
  const written = await replyBytes(request, reply);

  const cursor = { batch: [{ _id: "x", n: 1 }, null], id: 0n };
  const [two, ok] = [new bson.Double(2), new bson.Double(1)];
  expect(intsOf(written, 5)).toEqual([written.length, 8, 7, 2013, 0]);
  expect(written.subarray(20)).toEqual(
    command({ cursor, value: [two], _id: new bson.ObjectId(_id), ok }),
  );
});

test.each([
  { count: 63, isInPieces: false },
  { count: 64, isInPieces: true },
])("a batch of $count KiB is sent in pieces: $isInPieces", async ({ count, isInPieces }) => {
  const request = await read(message(0, PING));
  const document = { text: "x".repeat(1005) };
  const found = Array.from({ length: count }, () => ({ data: encodeDocument(document) }));
  const batch = new FoundBatch(Infinity);
  while (batch.length < count)
    await batch.add(found, batch.length, count, { wait: () => undefined });
  const reply = { before: { a: 1 }, cursor: { batch, again: batch }, after: { b: 1 } };

  const written = await replyBytes(request, reply);

  const documents = found.map(() => document);
  const cursor = { batch: documents, again: documents };
  expect(Array.isArray(writeReply(request, reply))).toBe(isInPieces);
  expect(intsOf(written, 1)).toEqual([written.length]);
  expect(hexOf(written.subarray(20))).toBe(
    hexOf(command({ ...reply, cursor, ok: new bson.Double(1) })),
  );
});

test("each further reply answers the one before it", async () => {
  const request = await read(message(0x1_0000, PING));

  const first = await replyBytes(request, {}, { moreToCome: true });
  const second = await replyBytes(request, { ok: 0 });

  expect(intsOf(first, 5).slice(1)).toEqual([8, 7, 2013, 2]);
  expect(intsOf(second, 5).slice(1)).toEqual([9, 8, 2013, 0]);
  expect(bson.deserialize(second.subarray(21))).toEqual({ ok: 0 });
});

test.each([{ isMaster: 1 }, { $query: { isMaster: 1 }, $readPreference: {} }])(
  "a legacy query is answered with OP_REPLY",
  async (body) => {
    const request = await read(query("admin.$cmd", body));

    const written = await replyBytes(request, { a: 1 });

    expect(request).toMatchObject({ isLegacy: true, database: "admin", wantsAnswer: true });
    expect(request.body.names).toEqual(["isMaster"]);
    expect(intsOf(written, 9)).toEqual([written.length, 8, 7, 1, 0, 0, 0, 0, 1]);
    expect(bson.deserialize(written.subarray(36))).toEqual({ a: 1, ok: 1 });
  },
);

test.each([
  [2, zlib.inflateSync],
  [3, zlib.zstdDecompressSync],
])("compressor %i is understood, and packs a long reply", async (id, unpack) => {
  const sent = compressed(id, message(1, ...INSERT));
  const request = await read(sent);
  const text = "x".repeat(5000);

  const written = await replyBytes(request, { text });

  const plain = unpack(written.subarray(25));
  expect(request.body.value("insert")).toBe("c");
  expect(intsOf(written, 6)).toEqual([written.length, 8, 7, 2012, 2013, plain.length]);
  expect(written[24]).toBe(id);
  expect(bson.deserialize(plain.subarray(5))).toEqual({ text, ok: 1 });
  await expect(read(sent, 50)).rejects.toThrow(/must be from 16 to 50/);
});

test("a long batch is joined and packed for a compressed request", async () => {
  const request = await read(compressed(2, message(1, ...INSERT)));
  const document = { text: "x".repeat(300_000) };
  const batch = new FoundBatch(Infinity);
  await batch.add([{ data: encodeDocument(document) }], 0, 1, { wait: () => undefined });

  const written = await replyBytes(request, { batch });

  const plain = zlib.inflateSync(written.subarray(25));
  expect(bson.deserialize(plain.subarray(5))).toEqual({ batch: [document], ok: 1 });
});

test("a client gets those of its compressors that the environment has", async () => {
  const offered = ["zstd", "snappy", 1, "noop", "zlib"];

  expect(commonCompressors(environment, offered)).toEqual(["zstd", "snappy", "noop", "zlib"]);
  expect(commonCompressors({ ...environment, compressors: toyCompressors }, offered)).toEqual([]);
  expect((await read(compressed(0, message(0, PING)))).database).toBe("admin");
});
