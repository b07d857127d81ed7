import { KvsError } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { type BackupWriter } from "../src/index.ts";
import { type Scene, withScene } from "./fixture.ts";

/** Lets a writer stand still before its first request for a name with this prefix, as a paused leader does. */
function stallBefore(
  scene: Scene,
  prefix: string,
  skipped = 0,
): { reached: Promise<void>; resume: () => void } {
  const [reached, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const create = scene.target.create.bind(scene.target);
  vi.spyOn(scene.target, "create").mockImplementation(async (name, bytes) => {
    if (name.startsWith(prefix) && skipped-- === 0) {
      reached.resolve();
      await resumed.promise;
    }
    return create(name, bytes);
  });
  return { reached: reached.promise, resume: resumed.resolve };
}

function startSuccessor(scene: Scene): BackupWriter {
  return scene.start({ fullSchedule: 10_000 });
}

test("a deposed leader whose successor has removed its parts reports no damage", () =>
  withScene(async (scene) => {
    await scene.work(20);
    const source = scene.database.source();
    let isDeposed = false;
    const notLeader = new KvsError("NOT_LEADER", "another node leads", { outcome: "none" });
    const readState = () => (isDeposed ? Promise.reject(notLeader) : source.readState());
    const stall = stallBefore(scene, "parts/", 1);
    const deposed = scene.start({ source: { ...source, readState }, partBytes: 1000 });
    await stall.reached;
    isDeposed = true;
    const successor = startSuccessor(scene);
    await successor.flush();

    stall.resume();
    await scene.pause(100);

    expect(scene.errors.map(({ code }) => code)).not.toContain("ARCHIVE_DAMAGED");
    await Promise.all([deposed.stop(), successor.stop()]);
  }));

test("a manifest that arrives after the successor has removed its parts is removed too", () =>
  withScene(async (scene) => {
    await scene.work(20);
    const stall = stallBefore(scene, "manifests/");
    const deposed = scene.start();
    await stall.reached;
    const stopped = deposed.stop();
    const successor = startSuccessor(scene);
    await successor.flush();
    await scene.pause(100);
    stall.resume();
    await stopped;
    expect((await scene.window()).problems).toHaveLength(1);

    await scene.pause(15_000);

    expect((await scene.window()).problems).toEqual([]);
    await successor.stop();
  }));
