import { expect, test, vi } from "vitest";
import { verifyBackup } from "../src/index.ts";
import { nameOf } from "../src/layout.ts";
import { TargetClient } from "../src/target-client.ts";
import { MemoryObjectStore } from "../src/testing/index.ts";
import { ModelDatabase, SMALL, codeIs, withScene } from "./fixture.ts";

test("a writer that never pauses reports that its target was emptied, and fills it again", () =>
  withScene(async (scene) => {
    const writer = scene.start();
    await scene.work(5, 2000);
    await writer.flush();

    scene.target.objects.clear();
    await scene.work(20, 5000);
    await writer.flush();

    expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
    expect(writer.status()).toMatchObject({ state: "ok", lastGapMs: expect.any(Number) });
    expect(await scene.restore()).toEqual(scene.database.contentAt());
  }));

test("an emptied target stays with the database that got it next, although the old writer still uploads", () =>
  withScene(async (scene) => {
    const old = scene.start();
    await scene.work(10, 2000);
    await old.flush();
    const next = await ModelDatabase.open(scene.environment, "next");

    scene.target.objects.clear();
    const writer = scene.start({ source: next.source() });
    await scene.work(1, 0, next);
    await writer.close();
    await scene.work(20, 5000);
    await expect(old.flush()).rejects.toEqual(codeIs("ARCHIVE_TARGET_IN_USE"));

    expect(await scene.start({ source: next.source() }).close()).toBe(true);
    expect(await scene.restore()).toEqual(next.contentAt());
  }));

// Azure begins each listing at its first name, and a folder is read whole for each. A week's log has 800,000 segments.
test("a writer lists the log at most twice to find its end, and not at all after a failure", () =>
  withScene(async (scene) => {
    const long = new MemoryObjectStore(scene.environment);
    for (let at = 100; at <= 4321; at++) long.objects.set(nameOf("log", 1, at), Uint8Array.of(0));
    const searches = vi.spyOn(long, "list");
    const writer = scene.start();
    await scene.work(3);
    await writer.close().then(() => scene.start().flush());
    const listings = vi.spyOn(scene.target, "list");

    const last = await new TargetClient(scene.environment, { target: long }).lastSegment(1);
    scene.target.faults = { isDown: true };
    await scene.work(3, 2000);
    scene.target.faults = {};
    await scene.pause(7000);

    expect(last).toBe(4321);
    expect(searches).toHaveBeenCalledTimes(2);
    expect(listings.mock.calls.filter(([prefix]) => prefix.startsWith("log/"))).toEqual([]);
    expect(await scene.restore()).toEqual(scene.database.contentAt());
  }));

test("a verification ends before it fills the disk, if the data have grown since the full backup", () =>
  withScene(async (scene) => {
    const { environment, database } = scene;
    const writer = scene.start();
    await writer.flush();
    const freeBytes = 2 * (await scene.window()).fullBackups[0]!.bytes;
    for (let at = 0; database.store.stats().dataBytes < 2 * freeBytes; at++)
      await database.commit({ [`key ${at}`]: "x".repeat(50_000) });
    await writer.close();
    vi.spyOn(environment.disk, "space").mockResolvedValue({ freeBytes, totalBytes: 1 << 30 });

    const options = { ...scene.reading, scratchPath: "scratch", store: SMALL };

    await expect(verifyBackup(environment, options)).rejects.toEqual(codeIs("DISK_FULL"));
    expect(await environment.disk.list("scratch")).toEqual([]);
  }));
