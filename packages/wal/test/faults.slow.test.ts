import { type DiskErrorCode, createRandom, isKvsError } from "@kvs/env";
import { type DiskCall, type DiskVerdict, SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";

import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { type Wal, type WalOptions } from "../src/index.ts";
import { openWal, payloadOf } from "./fixture.ts";
import { LogModel, checkImage, checkLog } from "./log-model.ts";
import { runScript } from "./script.ts";

const OPTIONS: Partial<WalOptions> = { startPosition: 2 ** 31 - 6000, spareSegments: 1 };
const ORIGIN = 2 ** 31 - 6000 + 64;

interface FaultCase {
  readonly name: string;
  readonly verdictOf: (call: DiskCall) => DiskVerdict | undefined;
  /** Whether every call from the n-th on fails, not only that one. */
  readonly isLasting: boolean;
}

const SYNCS = new Set(["writeDurableAt", "datasync", "allocate", "syncDirectory"]);
const CREATES = new Set([
  "open",
  "writeAt",
  "writeDurableAt",
  "allocate",
  "rename",
  "makeDirectory",
]);

function ioError({ operation }: DiskCall): DiskVerdict | undefined {
  if (operation === "close" || operation === "size" || operation === "space") return undefined;
  const code: DiskErrorCode = SYNCS.has(operation) ? "DISK_SYNC_FAILED" : "DISK_IO";
  return { type: "error", code };
}

function noSpace({ operation }: DiskCall): DiskVerdict | undefined {
  return CREATES.has(operation) ? { type: "error", code: "DISK_FULL" } : undefined;
}

function short({ operation }: DiskCall): DiskVerdict | undefined {
  return operation === "readAt" || operation === "writeAt"
    ? { type: "short", bytes: 7 }
    : undefined;
}

const CASES: readonly FaultCase[] = [
  { name: "an I/O error, once", verdictOf: ioError, isLasting: false },
  { name: "I/O errors from then on", verdictOf: ioError, isLasting: true },
  { name: "a full disk, once", verdictOf: noSpace, isLasting: false },
  { name: "a full disk from then on", verdictOf: noSpace, isLasting: true },
  { name: "short reads and writes from then on", verdictOf: short, isLasting: true },
];

for (const { name, verdictOf, isLasting } of CASES) {
  for (const cacheAfterFailedSync of ["new", "old"] as const) {
    test(`the n-th disk call meets ${name}, for every n: nothing acknowledged is lost (${cacheAfterFailedSync} bytes after a failed sync)`, async () => {
      let faulted = 0;
      // With a stride, the two kinds of cache meet different calls.
      for (
        let n = cacheAfterFailedSync === "new" ? 0 : fixtureSize(1, 0);
        ;
        n += fixtureSize(3, 1)
      ) {
        const random = createRandom(n);
        const storage = new SimStorage({ random, cacheAfterFailedSync });
        const model = new LogModel(ORIGIN);
        let calls = 0;
        let hasFaulted = false;
        const onCall = (call: DiskCall): DiskVerdict | undefined => {
          calls++;
          if (isLasting ? calls <= n : calls !== n + 1) return undefined;
          const verdict = verdictOf(call);
          hasFaulted ||= verdict !== undefined;
          return verdict;
        };
        await liveAndFail(storage, model, onCall);

        if (calls <= n) break; // the whole script needs fewer calls
        if (!hasFaulted) continue;
        faulted++;
        const expectation = model.expectation();
        for (let at = 0; at < 5; at++) {
          await checkImage(storage.sampleCrashImage(random), expectation, OPTIONS);
        }
        await checkImage(storage.worstCase(), expectation, OPTIONS);
        storage.processDied();
        const wal = await openWal(storage, OPTIONS);
        await checkLog(wal, expectation);
        // What a later process has read must be there for good, whatever the failed sync left.
        const recovered = { ...expectation, ackedLsn: wal.endLsn, cutting: undefined };
        await checkImage(storage.worstCase(), recovered, OPTIONS);
      }
      expect(faulted).toBeGreaterThan(10);
    });
  }
}

test("the n-th disk call fails, and the disk is full when the log opens again, for every n: what it shows stays", async () => {
  expect(await countOpenings()).toBeGreaterThan(30);
});

/** Checks openings without space after each failure of one disk call. Returns how many there were. */
async function countOpenings(): Promise<number> {
  let opened = 0;
  for (let n = 0; ; n++) {
    const { storage, model, isOver } = await failAt(n);
    if (isOver) break;
    let wal: Wal;
    try {
      wal = await openWal(storage, OPTIONS, { onCall: noNewFiles });
    } catch (error) {
      if (!isKvsError(error, "WAL_DISK_FULL", "DISK_FULL")) throw error;
      continue; // nobody was shown anything
    }
    opened++;
    const recovered = { ...model.expectation(), ackedLsn: wal.endLsn, cutting: undefined };
    await checkImage(storage.worstCase(), recovered, OPTIONS);
  }
  return opened;
}

/** Ends with a group that is longer than a segment, and than any room that the log has left. */
async function longGroup(): Promise<{ readonly storage: SimStorage; readonly model: LogModel }> {
  const storage = new SimStorage({ random: createRandom(3), cacheAfterFailedSync: "new" });
  const model = new LogModel(ORIGIN);
  const wal = await openWal(storage, OPTIONS);
  for (let at = 0; at < 8; at++) model.append(wal, 1, payloadOf(at, 1300));
  await wal.sync();
  model.ackedLsn = wal.endLsn;
  storage.processDied();
  return { storage, model };
}

test("a log opens on a full disk whose last group is longer than a segment, and what it shows stays", async () => {
  const { storage, model } = await longGroup();
  const wal = await openWal(storage, OPTIONS, { onCall: noNewFiles });
  await checkLog(wal, model.expectation());
  await checkImage(storage.worstCase(), model.expectation(), OPTIONS);
});

test("power fails at any disk call of such an opening: nothing acknowledged is lost", async () => {
  let crashed = 0;
  for (let call = 0; ; call++) {
    const { storage, model } = await longGroup();
    let calls = 0;
    const onCall = (at: DiskCall): DiskVerdict | undefined =>
      noNewFiles(at) ?? (++calls > call ? { type: "halt" } : undefined);
    const opening = openWal(storage, OPTIONS, { onCall });
    const isOpen = await Promise.race([opening.then(() => true), idle().then(() => false)]);
    if (isOpen) break;
    crashed++;
    const random = createRandom(call);
    for (let at = 0; at < 4; at++) {
      await checkImage(storage.sampleCrashImage(random), model.expectation(), OPTIONS);
    }
  }
  expect(crashed).toBeGreaterThan(20);
});

test("power fails at any disk call of an opening without space: nothing acknowledged is lost", async () => {
  let crashed = 0;
  for (const n of [20, 30, 40, 44]) {
    for (let call = 0; ; call += fixtureSize(3, 1)) {
      const { storage, model } = await failAt(n);
      let calls = 0;
      const onCall = (at: DiskCall): DiskVerdict | undefined =>
        noNewFiles(at) ?? (++calls > call ? { type: "halt" } : undefined);
      const opening = openWal(storage, OPTIONS, { onCall });
      const isOpen = await Promise.race([opening.then(() => true), idle().then(() => false)]);
      if (isOpen) break;
      crashed++;
      const random = createRandom(call);
      for (let at = 0; at < 4; at++) {
        await checkImage(storage.sampleCrashImage(random), model.expectation(), OPTIONS);
      }
    }
  }
  expect(crashed).toBeGreaterThan(fixtureSize(13, 40));
});

/** A log whose n-th disk call failed, and with it its process. */
async function failAt(
  n: number,
): Promise<{ readonly storage: SimStorage; readonly model: LogModel; readonly isOver: boolean }> {
  const storage = new SimStorage({ random: createRandom(n), cacheAfterFailedSync: "new" });
  const model = new LogModel(ORIGIN);
  let calls = 0;
  const onCall = (call: DiskCall): DiskVerdict | undefined =>
    calls++ === n ? ioError(call) : undefined;
  await liveAndFail(storage, model, onCall);
  storage.processDied();
  return { storage, model, isOver: calls <= n };
}

/** A disk with room in the files that there are, and no other. */
function noNewFiles({ operation, path }: DiskCall): DiskVerdict | undefined {
  const isNew = path.endsWith(".new") && (operation === "open" || operation === "writeAt");
  return isNew || operation === "allocate" ? { type: "error", code: "DISK_FULL" } : undefined;
}

test("the process is killed during the n-th disk call, for every n: nothing acknowledged is lost", async () => {
  let killed = 0;
  for (let n = 0; ; n++) {
    const storage = new SimStorage({ random: createRandom(n) });
    const model = new LogModel(ORIGIN);
    let calls = 0;
    const onCall = (): DiskVerdict | undefined =>
      ++calls === n + 1 ? { type: "halt" } : undefined;
    const life = liveAndFail(storage, model, onCall);
    const isOver = await Promise.race([life.then(() => true), idle().then(() => false)]);
    if (isOver) break;

    killed++;
    const expectation = model.expectation();
    storage.processDied();
    const wal = await openWal(storage, OPTIONS);
    await checkLog(wal, expectation);
    // What was read is acted upon: a power cut right after takes nothing of it back.
    const recovered = { ...expectation, ackedLsn: wal.endLsn, cutting: undefined };
    await checkImage(storage.worstCase(), recovered, OPTIONS);
  }
  expect(killed).toBeGreaterThan(50);
});

/** Long enough for everything that can go on to come to rest. */
async function idle(): Promise<void> {
  for (let turn = 0; turn < 300; turn++) await new Promise((resolve) => setImmediate(resolve));
}

/** Runs the script until an error ends it, which must be one that is documented. */
async function liveAndFail(
  storage: SimStorage,
  model: LogModel,
  onCall: (call: DiskCall) => DiskVerdict | undefined,
): Promise<void> {
  let wal: Wal | undefined;
  try {
    wal = await openWal(storage, OPTIONS, { onCall });
    await runScript(wal, model);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    if (wal === undefined) return;
    expect(["WAL_SYNC_FAILED", "WAL_DISK_FULL", "DISK_IO"]).toContain(error.code);
  }
}
