import { crc32 } from "@kvs/codec";
import { type Environment, createRandom, pick } from "@kvs/env/internal";
import { PAGE_BYTES } from "@kvs/pager";
import { type DiskCall, type DiskVerdict, InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";

import {
  type CopyFrame,
  FRAME_BEGIN,
  FRAME_END,
  FRAME_KEYS,
  FRAME_LOG,
  FRAME_PAGES,
  FrameSealer,
  decodeBegin,
  decodeEnd,
  encodeBegin,
  encodeEnd,
  readFrames,
  wholeCopy,
} from "../../src/copies/hot-copy-format.ts";
import { installCopy, restoreCopy } from "../../src/copies/restore-copy.ts";
import { dataKeysOf } from "../../src/keys/key-ring.ts";
import { copyOf, inPieces, restoreInto } from "../copy-fixture.ts";
import { codeIs, contentOf, newStorage, put, withStore } from "../fixture.ts";
import { testProvider } from "../test-keys.ts";

const SEALED = { encryption: { provider: testProvider() } };

type Frame = Omit<CopyFrame, "bytes">;

/** The frames of a small copy of an encrypted store. */
async function framesOfCopy(): Promise<Frame[]> {
  const copy = await withStore(
    newStorage(),
    async (store) => {
      for (let at = 0; at < 12; at++) await store.batch([put(`key ${at}`, "x".repeat(500))]);
      return copyOf(store.hotCopy());
    },
    { store: SEALED },
  );
  const frames: Frame[] = [];
  for await (const { kind, position, payload } of readFrames(inPieces(copy))) {
    frames.push({ kind, position, payload: payload.slice() });
  }
  return frames;
}

/** The copy that somebody makes of these frames, with checksums that are right. */
async function sealed(frames: readonly Frame[]): Promise<Uint8Array> {
  const sealer = new FrameSealer();
  async function* pieces(): AsyncGenerator<Uint8Array> {
    for (const { kind, position, payload } of frames) {
      const bytesOfFrame = new Uint8Array(24 + payload.length);
      bytesOfFrame.set(payload, 24);
      sealer.seal(bytesOfFrame, kind, position);
      yield bytesOfFrame;
    }
  }
  return copyOf(pieces());
}

test("frames in their order restore, whoever sealed them", async () => {
  const storage = newStorage(2);
  await restoreInto(storage, await sealed(await framesOfCopy()));
  const content = await withStore(storage, (store) => contentOf(store), { store: SEALED });
  expect(Object.keys(content).length).toBe(12);
});

test("a copy whose frames are whole and whose parts do not fit is refused", async () => {
  const frames = await framesOfCopy();
  const at = (kind: number): number => frames.findIndex((frame) => frame.kind === kind);
  const changed = (kind: number, change: (frame: Frame) => Partial<Frame>): Frame[] =>
    frames.with(at(kind), { ...frames[at(kind)]!, ...change(frames[at(kind)]!) });
  const without = (kind: number): Frame[] => frames.filter((frame) => frame.kind !== kind);
  const begin = decodeBegin(frames[0]!.payload);
  const end = decodeEnd(frames.at(-1)!.payload);
  const forgeries: Readonly<Record<string, readonly Frame[]>> = {
    "no begin": frames.slice(1),
    "two begins": [frames[0]!, ...frames],
    "no end": frames.slice(0, -1),
    "something behind the end": [...frames, frames.at(-1)!],
    "no pages": without(FRAME_PAGES),
    "no log": without(FRAME_LOG),
    "log before pages": [frames[0]!, frames[at(FRAME_LOG)]!, ...frames.slice(1)],
    "pages twice": frames.toSpliced(at(FRAME_PAGES), 0, frames[at(FRAME_PAGES)]!),
    "pages elsewhere": changed(FRAME_PAGES, ({ position }) => ({ position: position + 1 })),
    "half a page": changed(FRAME_PAGES, ({ payload }) => ({ payload: payload.slice(1) })),
    "a page of zeros": changed(FRAME_PAGES, ({ payload }) => ({ payload: payload.map(() => 0) })),
    "pages behind all numbers": changed(FRAME_PAGES, () => ({ position: 2 ** 40 })),
    "a gap in the log": changed(FRAME_LOG, ({ position }) => ({ position: position + 1 })),
    "empty log": changed(FRAME_LOG, () => ({ payload: new Uint8Array(0) })),
    "log across segments": changed(FRAME_LOG, ({ payload }) => ({
      payload: new Uint8Array(payload.length + 20_000),
    })),
    "damaged keys": changed(FRAME_KEYS, ({ payload }) => ({ payload: payload.slice(1) })),
    "another file": changed(FRAME_BEGIN, () => ({ payload: encodeBegin({ ...begin, fileId: 7 }) })),
    "impossible segments": changed(FRAME_BEGIN, () => ({
      payload: encodeBegin({ ...begin, segmentBytes: 8 }),
    })),
    "pages missing": changed(FRAME_END, () => ({
      payload: encodeEnd({ ...end, copiedPages: end.copiedPages + 1 }),
    })),
    "a file too short": changed(FRAME_END, () => ({
      payload: encodeEnd({ ...end, pageCount: 1 }),
    })),
    "log missing": changed(FRAME_END, () => ({
      payload: encodeEnd({ ...end, logEnd: end.logEnd + 1 }),
    })),
  };
  for (const [name, forgery] of Object.entries(forgeries)) {
    const storage = newStorage(2);
    const code = await restoreInto(storage, await sealed(forgery)).then(
      () => "restored",
      (error: unknown) => (error as { readonly code?: string }).code,
    );
    expect([name, code]).toEqual([name, "TXN_DAMAGED_COPY"]);
    expect(storage.files()).not.toContain("store/pages.kvs");
  }
});

test("random frames are refused or restore, and never end in a bug", async () => {
  const frames = await framesOfCopy();
  for (const seed of seeds(40)) {
    const random = createRandom(seed);
    const mixed = frames.map((frame) => (random.chance(0.2) ? pick(random, frames) : frame));
    const code = await restoreInto(newStorage(2), await sealed(mixed)).then(
      () => "restored",
      (error: unknown) => (error as { readonly code?: string }).code,
    );
    expect(["restored", "TXN_DAMAGED_COPY"]).toContain(code);
  }
});

/** A copy with 65 MiB of pages: its last page is repeated under the following numbers. */
async function longCopy(): Promise<Uint8Array> {
  const frames = await framesOfCopy();
  const lastAt = frames.findLastIndex(({ kind }) => kind === FRAME_PAGES);
  const model = frames[lastAt]!.payload.subarray(-PAGE_BYTES);
  const end = decodeEnd(frames.at(-1)!.payload);
  const added = Array.from({ length: 65 }, (_, at): Frame => {
    const [position, payload] = [end.pageCount + 256 * at, new Uint8Array(256 * PAGE_BYTES)];
    const view = new DataView(payload.buffer);
    for (let from = 0; from < payload.length; from += PAGE_BYTES) {
      payload.set(model, from);
      view.setUint32(from + 16, position + from / PAGE_BYTES, true);
      view.setUint32(from, crc32(payload.subarray(from + 4, from + PAGE_BYTES)), true);
    }
    return { kind: FRAME_PAGES, position, payload };
  });
  const [pageCount, copiedPages] = [end.pageCount + 65 * 256, end.copiedPages + 65 * 256];
  const last = { ...frames.at(-1)!, payload: encodeEnd({ ...end, pageCount, copiedPages }) };
  return sealed([...frames.slice(0, -1), last].toSpliced(lastAt + 1, 0, ...added));
}

test("a long restore syncs beside its writes, and fails if that sync does", async () => {
  const copy = await longCopy();
  /** The verdict is for the second sync of the page file; the first is that of the empty file. */
  const restore = async (verdict: DiskVerdict): Promise<[unknown, string[], string[]]> => {
    const [storage, calls] = [newStorage(2), [] as string[]];
    let syncCount = 0;
    const onCall = ({ operation, path }: DiskCall): DiskVerdict | undefined => {
      if (!path.endsWith(".restoring")) return undefined;
      if (calls.at(-1) !== operation) calls.push(operation);
      return operation === "datasync" && ++syncCount === 2 ? verdict : undefined;
    };
    const code = await restoreInto(storage, copy, { disk: { onCall } }).then(
      () => "restored",
      (error: unknown) => (error as { readonly code?: string }).code,
    );
    const kept = calls.filter((call) => ["writeAt", "datasync", "rename"].includes(call));
    return [code, kept, storage.files().filter((name) => name.includes("pages"))];
  };

  const slow = await restore({ type: "delay", micros: 1_000_000 });
  const failed = await restore({ type: "error", code: "DISK_SYNC_FAILED" });

  const begun = ["datasync", "writeAt", "datasync"];
  const whole = [...begun, "writeAt", "datasync", "rename"];
  expect(slow).toEqual(["restored", whole, ["store/pages.kvs"]]);
  expect(failed).toEqual(["DISK_SYNC_FAILED", begun, ["store/pages.kvs.restoring"]]);
});

test("the keys of a store that is not open are given to who has the master key", async () => {
  const storage = newStorage();
  await withStore(storage, (store) => store.batch([put("key", "value")]), { store: SEALED });
  const world = new InstantWorld(storage);
  await world.run(async (environment: Environment) => {
    const keys = await dataKeysOf(environment, "store", SEALED.encryption.provider);
    expect([keys?.currentId, keys?.cipherOf(1) === undefined]).toEqual([1, false]);
    expect(await dataKeysOf(environment, "nowhere", testProvider())).toBeUndefined();
    const wrong = dataKeysOf(environment, "store", testProvider({ first: 3 }));
    await expect(wrong).rejects.toThrow(codeIs("KEY_REFUSED"));
  });
});

test("a copy that comes over a network is passed on as it is, and is none before its end", async () => {
  const frames = await framesOfCopy();
  const whole = await sealed(frames);
  const withoutEnd = await sealed(frames.slice(0, -1));

  expect(await copyOf(wholeCopy(inPieces(whole)))).toEqual(whole);
  for (const cut of [withoutEnd, whole.subarray(0, -1), whole.subarray(0, 0)]) {
    await expect(copyOf(wholeCopy(inPieces(cut)))).rejects.toEqual(codeIs("TXN_DAMAGED_COPY"));
  }
});

test("restoreCopy notes a rollback, and installCopy does not", async () => {
  const copy = await withStore(newStorage(), (store) => copyOf(store.hotCopy()));

  const names = await new InstantWorld(newStorage(2)).run(async (environment) => {
    await restoreCopy(environment, inPieces(copy), "restored");
    await installCopy(environment, inPieces(copy), "installed");
    return Promise.all(["restored", "installed"].map((path) => environment.disk.list(path)));
  });

  expect(names.map((each) => each.includes("rollback"))).toEqual([true, false]);
});
