import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { toLsn } from "@kvs/wal/internal";
import { expect, test } from "vitest";
import { createNodeEnvironment } from "../../src/env.ts";
import { Wal, WalReader, openWal } from "../../src/wal.ts";
import {
  NOT_BOOLEANS,
  NOT_BYTES,
  NOT_COUNTS,
  NOT_FUNCTIONS,
  NOT_IDS,
  NOT_OPTIONS,
  NOT_PATHS,
  type Row,
  expectEveryMethodTried,
  expectRefused,
  key,
  newFolder,
  value,
} from "./driver.ts";

const NOT_SIZES = ["1", -1, Number.NaN, {}, null];
const NOT_OBJECTS = ["ab", 7, null];
const environment = createNodeEnvironment();

test("openWal refuses wrong options before it creates the folder", async () => {
  const parent = await newFolder();
  const path = join(parent, "log");
  const openWith = (options: object) => openWal(path, options);
  const counts = [
    "smallestSegmentBytes",
    "maxRecordBytes",
    "startPosition",
    "readFrom",
    "knownRecord",
    "spareSegments",
    "sealBlockBytes",
    "sealedFrom",
    "reserveBytes",
    "smallestReserveBytes",
  ];

  await expectRefused([
    ["path", NOT_PATHS, (x) => openWal(x)],
    ["options", NOT_OPTIONS, (x) => openWal(path, x)],
    ["segmentBytes", [...NOT_COUNTS, 1000], (x) => openWal(path, { segmentBytes: x })],
    ...counts.map((name): Row => [name, NOT_COUNTS, (x) => openWith({ [name]: x })]),
    ["the name of an option", ["key", "encryption", "compresion"], (x) => openWith({ [x]: {} })],
    ["keys", NOT_OBJECTS, (keys) => openWith({ keys })],
    ["keys.cipherOf", [key, { currentId: 1 }], (keys) => openWith({ keys })],
    ["archive", NOT_OBJECTS, (archive) => openWith({ archive })],
    ["archive.seal", NOT_FUNCTIONS, (seal) => openWith({ archive: { seal } })],
    ["archive.from", NOT_COUNTS, (from) => openWith({ archive: { seal() {}, from } })],
    ["compression", ["zstd", true], (compression) => openWith({ compression })],
    ["compressor", ["gzip", undefined], (compressor) => openWith({ compression: { compressor } })],
    [
      "fromBytes",
      NOT_COUNTS,
      (x) => openWith({ compression: { compressor: "fast", fromBytes: x } }),
    ],
    ["environment", [undefined, path], (x) => Wal.open(x, { path })],
    ["environment.disk", [{ path }], (x) => Wal.open(x, { path })],
    ["options", [undefined, path], (x) => Wal.open(environment, x)],
  ]);

  expect(await readdir(parent)).toEqual([]);
});

test("the log refuses wrong arguments", async () => {
  await using wal = await openWal(await newFolder());
  const end = wal.append(1, value);
  await wal.sync();
  const batch = { count: 1, bytes: value, ends: Uint32Array.of(1), kinds: Uint8Array.of(1) };
  const bounds = ["1", Number.NaN, null, end + 1];
  const positions = [...NOT_COUNTS, end + 1];
  const inside = end - 1;
  const claim = wal.retain("taken", end);
  const rows: Row[] = [
    ["payload", [...NOT_BYTES, undefined], (x) => wal.write(x)],
    ["options", [...NOT_OPTIONS, value], (x) => wal.write(value, x)],
    ["kind", [...NOT_COUNTS, 0, 256, null], (kind) => wal.write(value, { kind })],
    ["options", NOT_OPTIONS, (x) => wal.records(x)],
    ["from", [...positions, null, inside], (from) => wal.records({ from }).next()],
    ["follow", NOT_BOOLEANS, (follow) => wal.records({ follow })],
    ["signal", NOT_OBJECTS, (signal) => wal.records({ signal })],
    ["signal.addEventListener", [new AbortController()], (signal) => wal.records({ signal })],
    ["the name of an option", ["fron", "start", "live"], (x) => wal.records({ [x]: end })],
    ["kind", [...NOT_IDS, 256], (x) => wal.append(x, value)],
    ["payload", [...NOT_BYTES, undefined], (x) => wal.append(1, x)],
    ["length", [...NOT_COUNTS, 2], (x) => wal.append(1, value, x)],
    ["kind", NOT_IDS, (x) => wal.appendLent(x, key, value)],
    ["head", NOT_BYTES, (x) => wal.appendLent(1, x, value)],
    ["body", NOT_BYTES, (x) => wal.appendLent(1, key, x)],
    ["batch.bytes", NOT_BYTES, (bytes) => wal.appendBatch({ ...batch, bytes })],
    ["batch.count", [...NOT_COUNTS, undefined], (count) => wal.appendBatch({ ...batch, count })],
    ["lsn", bounds, (x) => wal.sync(x)],
    ["from", positions, (x) => wal.scan(x)],
    ["start", [...positions, end], (x) => wal.read(x)],
    ["position", bounds, (x) => wal.truncateBefore(x)],
    ["position", [...positions, undefined], (x) => wal.truncateAfter(x)],
    ["listener", [undefined, "f"], (x) => wal.onDurable(x)],
    ["batch", [...NOT_OBJECTS, undefined], (x) => wal.appendBatch(x)],
    ...["ends", "kinds", "starts", "lsns"].map((name): Row => [
      `batch.${name}`,
      [...NOT_OBJECTS, {}],
      (x) => wal.appendBatch({ ...batch, [name]: x }),
    ]),
    ["from", [inside], (x) => wal.scan(x).next()],
    ["chunkBytes", NOT_SIZES, (x) => wal.scan(undefined, x)],
    ["start", [inside], (x) => wal.read(x)],
    ["starts", [undefined, end], (x) => wal.readAll(x)],
    ["each of starts", positions, (x) => wal.readAll([x])],
    ["position", [inside], (x) => wal.truncateAfter(x)],
    ["spareSegments", NOT_COUNTS, (x) => wal.truncateBefore(end, x)],
    ["mayBlock", NOT_BOOLEANS, (x) => wal.willSync(x)],
    ["mayBlock", NOT_BOOLEANS, (x) => wal.turnOver(x)],
    ["bytes", [...NOT_SIZES, Infinity], (x) => wal.ensureSpace(x)],
    ["request", NOT_OBJECTS, (x) => wal.ensureSpace(1, x)],
    ["request.urgent", NOT_BOOLEANS, (urgent) => wal.ensureSpace(1, { urgent })],
    ["bytes", NOT_SIZES, (x) => wal.missingBytes(x)],
    ["lsn", NOT_COUNTS, (x) => wal.endOfNext(x, 1)],
    ["length", NOT_COUNTS, (x) => wal.endOfNext(end, x)],
    ["keptBytes", NOT_SIZES, (x) => wal.dropSpares(x)],
    ["bytes", NOT_SIZES, (x) => wal.preferSegments(x)],
    ["pad", NOT_FUNCTIONS, (x) => wal.shortenSegments(x)],
    ["pad", NOT_FUNCTIONS, (x) => wal.startFreshSegment(x)],
    ["position", NOT_COUNTS, (x) => wal.segmentEndOf(x)],
    ["base", NOT_COUNTS, (x) => wal.pathOf(x)],
    ["name", [undefined, 7, "taken"], (x) => wal.retain(x)],
    ["position", NOT_COUNTS, (x) => wal.retain("free", x)],
    ["position", [...NOT_COUNTS, inside], (x) => (claim.position = x)],
  ];

  await expectRefused(rows);

  expectEveryMethodTried({ wal }, rows, {
    withoutArguments: [
      "first",
      "last",
      "room",
      "holdSegmentLength",
      "archiveFull",
      "keysInUse",
      "stats",
      "close",
    ],
  });
  expect(wal.endLsn).toBe(end);
  expect(await wal.write(value)).toBe(end);
});

test("the log refuses wrong results from keys, without showing them", async () => {
  const keys = { currentId: 1, cipherOf: (): never => "secret" as never };
  await using wal = await openWal(await newFolder(), { keys });
  const { endLsn } = wal;
  const writeWith = (changed: object): unknown => {
    Object.assign(keys, changed);
    return wal.write(value);
  };

  await expect(wal.write(value)).rejects.toThrow(/^BAD_ARGUMENT(?!.*secret)/);
  await expectRefused([
    ["keys.cipherOf()", NOT_OBJECTS, (x) => writeWith({ cipherOf: () => x })],
    ["keys.cipherOf().seal", [key], (x) => writeWith({ cipherOf: () => x })],
    ["keys.currentId", NOT_IDS, (currentId) => writeWith({ currentId })],
  ]);

  expect(wal.endLsn).toBe(endLsn);
});

test("shortenSegments refuses a pad that returns no boolean, or true without appending", async () => {
  const path = await newFolder();
  await (await openWal(path, { segmentBytes: 8192 })).close();
  await using wal = await openWal(path, { segmentBytes: 8192, smallestSegmentBytes: 512 });

  await expectRefused([
    ["the result of pad", [undefined, 1, true], (x) => wal.shortenSegments(() => x)],
  ]);
});

test("the other exports of the log refuse wrong arguments", async () => {
  await expectRefused([
    ["value", [...NOT_COUNTS, undefined], (x) => toLsn(x)],
    ["options", [...NOT_OBJECTS, undefined], (x) => new WalReader(x)],
  ]);
});

test("a scan from headPosition skips the rest of a truncated record", async () => {
  await using wal = await openWal(await newFolder(), { segmentBytes: 4096 });
  const ends = Array.from({ length: 3 }, () => wal.append(1, new Uint8Array(3000)));
  await wal.sync();

  await wal.truncateBefore(ends[1]!);

  expect(await wal.scan(wal.headPosition).next()).toMatchObject({ lsn: ends[2] });
});
