import { type Disk, type Environment, createRandom } from "@kvs/env";
import { type DiskContext, InstantWorld, SimStorage } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { TemporaryFile } from "../../src/base/temporary-file.ts";

const DIRECTORY = "store";

function run<T>(
  body: (environment: Environment) => Promise<T>,
  disk: Partial<DiskContext> = {},
  storage: SimStorage = new SimStorage({ random: createRandom(1) }),
): Promise<T> {
  return new InstantWorld(storage, { disk }).run(async (environment) => {
    await environment.disk.makeDirectory(DIRECTORY);
    return body(environment);
  });
}

function patterned(length: number, from = 0): Uint8Array {
  return Uint8Array.from({ length }, (_, at) => (from + at) * 7 + ((from + at) >> 8));
}

test.each([false, true])("what was written is read at any place; sealed: %s", async (isSealed) => {
  await run(async (environment) => {
    const file = await TemporaryFile.create(environment, DIRECTORY, isSealed);
    const lengths = [0, 1, 40_000, 32_768, 5, 1_200_000, 17];
    for (const length of lengths) await file.append(patterned(length, file.sizeBytes));
    await file.complete();

    expect(file.sizeBytes).toBe(lengths.reduce((sum, length) => sum + length));
    for (const [from, to] of [
      [0, file.sizeBytes],
      [32_767, 32_769],
      [1_100_000, 1_250_000],
      [file.sizeBytes, file.sizeBytes],
    ] as const) {
      expect(await file.read(from, to)).toEqual(patterned(to - from, from));
    }
    await file.close();
  });
});

test("it has no name while it holds anything, and takes names along that a crash left", async () => {
  await run(async (environment) => {
    const { disk } = environment;
    await (await disk.open(`${DIRECTORY}/temporary-1-2`, { create: true })).close();
    await (await disk.open(`${DIRECTORY}/pages.kvs`, { create: true })).close();

    const file = await TemporaryFile.create(environment, DIRECTORY, false);
    expect(await disk.list(DIRECTORY)).toEqual(["pages.kvs"]);
    await file.append(patterned(100));
    await file.complete();
    expect(await file.read(0, 100)).toEqual(patterned(100));
    await file.close();
  });
});

test("it leaves the store a quarter of a small disk, and says so", async () => {
  const storage = new SimStorage({ random: createRandom(1), totalBytes: 16 << 20 });
  await run(
    async (environment) => {
      const { disk } = environment;
      const file = await TemporaryFile.create(environment, DIRECTORY, false);
      const bytes = new Uint8Array(1 << 20);
      const filling = async (): Promise<void> => {
        for (;;) await file.append(bytes);
      };

      await expect(filling()).rejects.toMatchObject({
        code: "DISK_FULL",
        retryable: true,
        message: expect.stringMatching(/sort.*4194304 bytes are reserved.*set a limit/),
      });
      expect((await disk.space(DIRECTORY)).freeBytes).toBeGreaterThanOrEqual(4 << 20);
      await file.close();
      expect((await disk.space(DIRECTORY)).freeBytes).toBeGreaterThan(15 << 20);
    },
    {},
    storage,
  );
});

test("the file of a sealed store shows nothing of what it holds", async () => {
  await run(async (environment) => {
    const written: string[] = [];
    const { disk, random, ciphers } = environment;
    const recording = {
      list: (path) => disk.list(path),
      space: (path) => disk.space(path),
      unlink: (path) => disk.unlink(path),
      syncDirectory: (path) => disk.syncDirectory(path),
      open: async (path, options) => {
        const file = await disk.open(path, options);
        const write = file.writeAt.bind(file);
        file.writeAt = (source, position) => {
          written.push(Buffer.from(source).toString("latin1"));
          return write(source, position);
        };
        return file;
      },
    } satisfies Partial<Disk> as unknown as Disk;

    for (const isSealed of [false, true]) {
      const file = await TemporaryFile.create(
        { random, ciphers, disk: recording } as Environment,
        DIRECTORY,
        isSealed,
      );
      await file.append(new TextEncoder().encode("yellow-bird".repeat(9000)));
      await file.complete();
      await file.close();
    }
    expect(written.map((bytes) => bytes.includes("yellow-bird"))).toEqual([true, false]);
  });
});

test("damage is found, and a disk that fails leaves no name", async () => {
  const failing = (operation: string, verdict: ReturnType<NonNullable<DiskContext["onCall"]>>) =>
    run(
      async (environment) => {
        const names = async (): Promise<string[]> => environment.disk.list(DIRECTORY);
        const body = async (): Promise<unknown> => {
          const file = await TemporaryFile.create(environment, DIRECTORY, false);
          try {
            await file.append(patterned(100_000));
            await file.complete();
            return await file.read(0, 100_000);
          } finally {
            await file.close();
          }
        };
        const outcome = await body().catch((error: { code: string }) => error.code);
        return { outcome, names: await names() };
      },
      { onCall: (call) => (call.operation === operation ? verdict : undefined) },
    );

  expect(await failing("readAt", { type: "flip-bit" })).toEqual({
    outcome: "TXN_DAMAGED_TEMPORARY",
    names: [],
  });
  const full = { type: "error", code: "DISK_FULL" } as const;
  expect(await failing("writeAt", full)).toEqual({ outcome: "DISK_FULL", names: [] });
  const broken = { type: "error", code: "DISK_SYNC_FAILED" } as const;
  expect(await failing("syncDirectory", broken)).toEqual({
    outcome: "DISK_SYNC_FAILED",
    names: [],
  });
});

test("under the rules of Windows, a file keeps its name until it is closed", async () => {
  const storage = new SimStorage({ random: createRandom(1), hasWindowsRules: true });
  storage.writeFile(`${DIRECTORY}/temporary-left-by-a-crash`, patterned(10));
  const useTwo = async (environment: Environment): Promise<void> => {
    const first = await TemporaryFile.create(environment, DIRECTORY, false);
    const second = await TemporaryFile.create(environment, DIRECTORY, false);
    expect(storage.files()).toHaveLength(2);
    await first.close();
    await second.close();
  };

  await run(useTwo, {}, storage);

  expect(storage.files()).toEqual([]);
});
