import { expect, test } from "vitest";
import { openWal } from "../../src/wal.ts";
import {
  NOT_BYTES,
  NOT_COUNTS,
  NOT_IDS,
  NOT_PATHS,
  expectRefused,
  key,
  newFolder,
  value,
} from "./driver.ts";

test("openWal refuses wrong options", async () => {
  const path = await newFolder();

  await expectRefused([
    ["path", NOT_PATHS, (x) => openWal(x)],
    ["segmentBytes", [...NOT_COUNTS, 1000], (x) => openWal(path, { segmentBytes: x })],
  ]);
});

test("the log refuses wrong arguments", async () => {
  await using wal = await openWal(await newFolder());
  const end = wal.append(1, value);
  await wal.sync();
  const batch = { count: 1, bytes: value, ends: Uint32Array.of(1), kinds: Uint8Array.of(1) };
  const bounds = ["1", Number.NaN, null, end + 1];
  const positions = [...NOT_COUNTS, end + 1];

  await expectRefused([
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
  ]);

  expect(wal.endLsn).toBe(end);
  await wal.sync(wal.append(1, value));
});

test("a scan from headPosition skips the rest of a truncated record", async () => {
  await using wal = await openWal(await newFolder(), { segmentBytes: 4096 });
  const ends = Array.from({ length: 3 }, () => wal.append(1, new Uint8Array(3000)));
  await wal.sync();

  await wal.truncateBefore(ends[1]);

  expect(await wal.scan(wal.headPosition).next()).toMatchObject({ lsn: ends[2] });
});
