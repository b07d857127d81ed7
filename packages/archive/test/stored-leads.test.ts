import { type Leads, timestampFromMs } from "@kvs/txn/internal";
import { expect, test, vi } from "vitest";
import { listDeletions, verifyBackup } from "../src/index.ts";
import { HOUR_MS, SMALL, type Scene, withScene } from "./fixture.ts";

/** Backs up a database whose clock was set back by an hour before its first full backup. */
async function backUpWithLead(scene: Scene) {
  const { database, environment } = scene;
  const nowMs = environment.clock.wallMs.bind(environment.clock);
  const wall = vi.spyOn(environment.clock, "wallMs").mockImplementation(() => nowMs() + HOUR_MS);
  await database.commit({ a: "early" });
  wall.mockRestore();
  const source = {
    table: [{ version: database.store.publishedTs + 1, leadMs: HOUR_MS + 2 }] as Leads,
  };
  const writer = scene.start({
    source: { ...database.source(), leads: () => source.table },
    fullSchedule: HOUR_MS,
  });
  await writer.flush();
  const commit = async (change: Record<string, string | undefined>): Promise<number> => {
    await scene.pause(1000);
    await database.commit(change);
    const dateMs = nowMs();
    await writer.flush();
    return dateMs;
  };
  return { source, writer, commit };
}

test("a restore, the window and the list of deletions convert dates by the source's leads", () =>
  withScene(async (scene) => {
    const { writer, commit } = await backUpWithLead(scene);
    const startMs = scene.environment.clock.wallMs();
    const firstMs = await commit({ a: "1", b: "1", c: "1" });
    const lastMs = await commit({ a: undefined, b: undefined, c: undefined });
    await writer.close();

    expect(await scene.restore({ at: { timeMs: firstMs } })).toEqual({ a: "1", b: "1", c: "1" });
    expect(await scene.restore({ at: { timeMs: firstMs - 500 } })).toEqual({ a: "early" });
    const [range] = (await scene.window()).ranges;
    const { value: deletion } = await listDeletions(scene.environment, scene.reading).next();
    const options = { ...scene.reading, scratchPath: "scratch", store: SMALL };
    const proof = await verifyBackup(scene.environment, options);
    expect((range!.fromMs - startMs) / 1000).toBeCloseTo(0, 0);
    expect((range!.toMs - lastMs) / 1000).toBeCloseTo(0, 0);
    expect((deletion!.timeMs - lastMs) / 1000).toBeCloseTo(0, 0);
    expect(proof.window.problems).toEqual([]);
  }));

test("the target keeps only the newest table of leads", () =>
  withScene(async (scene) => {
    const { source, writer, commit } = await backUpWithLead(scene);
    await commit({ a: "1" });
    expect(scene.names("leads/")).toHaveLength(1);

    source.table = [...source.table, { version: timestampFromMs(Date.UTC(2030, 0)), leadMs: 0 }];
    await commit({ a: "2" });
    const [, newest] = scene.names("leads/");
    await scene.pause(1.5 * HOUR_MS);
    await writer.close();

    expect(scene.names("leads/")).toEqual([newest]);
  }));

test("with a damaged table of leads, a date is refused and the newest commit is still restored", () =>
  withScene(async (scene) => {
    const { writer, commit } = await backUpWithLead(scene);
    const timeMs = await commit({ a: "1" });
    await writer.close();

    const [name] = scene.names("leads/");
    scene.target.objects.set(name!, new Uint8Array(100));

    await expect(scene.restore({ at: { timeMs } })).rejects.toMatchObject({
      code: "ARCHIVE_DAMAGED",
      details: { object: name },
    });
    expect(await scene.restore()).toEqual({ a: "1" });
  }));
