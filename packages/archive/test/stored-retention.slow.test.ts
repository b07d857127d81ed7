import { expect, test } from "vitest";
import { type BackupWriterOptions } from "../src/index.ts";
import { HOUR_MS, type Scene, withScene } from "./fixture.ts";
import { testProvider } from "./test-keys.ts";

const DAY_MS = 24 * HOUR_MS;

/** Moves only the wall clock, because simulating an idle store's timers for days takes seconds. */
function skipDays({ environment: { clock } }: Scene, days: number): void {
  const wallMs = clock.wallMs.bind(clock);
  clock.wallMs = () => wallMs() + days * DAY_MS;
}

/** Every ten days, a writer starts, takes a full backup and closes. Returns the window's length in days. */
async function backUp(
  scene: Scene,
  runs: number,
  options: Partial<BackupWriterOptions> = {},
): Promise<number> {
  for (let run = 0; run < runs; run++) {
    skipDays(scene, 10);
    const writer = scene.start({ fullSchedule: 1000 * DAY_MS, ...options });
    for (let segment = 0; segment < 3; segment++) {
      await scene.work(1);
      await writer.flush();
    }
    if (writer.status().lastFullBackupMs! < scene.environment.clock.wallMs() - DAY_MS)
      await writer.takeFullBackup();
    await writer.close();
  }
  const { fullBackups } = await scene.window();
  return Math.round((fullBackups.at(-1)!.completedMs - fullBackups[0]!.completedMs) / DAY_MS);
}

/** Leaves the target as release 0.2.0 writes it. */
function removeStoredRetention(scene: Scene): void {
  for (const name of scene.names("retention/")) scene.target.objects.delete(name);
}

test("a writer without retainMs applies the stored time, and an explicit time replaces it", () =>
  withScene(async (scene) => {
    await backUp(scene, 3, { retainMs: 35 * DAY_MS });

    const omitted = await backUp(scene, 4);
    await backUp(scene, 1, { retainMs: 15 * DAY_MS });
    const shortened = await backUp(scene, 2);

    expect([omitted, shortened]).toEqual([40, 20]);
    expect(scene.names("retention/")).toHaveLength(1);
    expect(scene.errors).toEqual([]);
  }));

test("a new target keeps seven days by default", () =>
  withScene(async (scene) => {
    expect(await backUp(scene, 4)).toBe(10);
  }));

test("a longer time is stored by a writer that takes no full backup", () =>
  withScene(async (scene) => {
    await backUp(scene, 2);
    const writer = scene.start({ retainMs: Infinity });
    await writer.close();

    expect(await backUp(scene, 3)).toBe(40);
  }));

test("the stored time outlasts turning encryption on", () =>
  withScene(async (scene) => {
    await backUp(scene, 1, { retainMs: 90 * DAY_MS });
    const stored = scene.names("retention/");
    const writer = scene.start({ keyProvider: testProvider() });

    await writer.flush();
    await writer.close();

    expect(scene.names("retention/")).toEqual(stored);
    expect(scene.errors).toEqual([]);
  }));

test("a target without a stored time keeps every backup if it has never deleted one", () =>
  withScene(async (scene) => {
    await backUp(scene, 3, { retainMs: 90 * DAY_MS });
    removeStoredRetention(scene);

    expect(await backUp(scene, 4)).toBe(60);
    expect(await backUp(scene, 1, { retainMs: 15 * DAY_MS })).toBe(20);
  }));

test("a target without a stored time keeps at least its window if it has deleted backups", () =>
  withScene(async (scene) => {
    expect(await backUp(scene, 6, { retainMs: 25 * DAY_MS })).toBe(30);
    removeStoredRetention(scene);

    const lengths = [await backUp(scene, 1), await backUp(scene, 6)];

    expect(lengths[0]).toBe(40);
    expect([40, 50]).toContain(lengths[1]);
  }));

test("after the clock has jumped ahead, the earlier window stays for one more retention time", () =>
  withScene(async (scene) => {
    const options = { retainMs: 25 * DAY_MS, fullSchedule: 10 * DAY_MS };
    await backUp(scene, 3, options);
    skipDays(scene, 290);

    const lengths = [await backUp(scene, 1, options), await backUp(scene, 3, options)];

    expect(lengths).toEqual([320, 30]);
  }));
