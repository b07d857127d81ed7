import { type Environment } from "@kvs/env";
import { openEngine } from "@kvs/query/engine/internal";
import { restoreCopy } from "@kvs/txn";
import { describe, expect, it } from "vitest";
import { type FollowWorld, withFollowers } from "./follow-world.ts";

const SHORT_LOG = { names: ["n1"], raft: { snapshotEntries: 10, keptEntries: 2 } };
const STORE = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };

async function put(world: FollowWorld, key: string): Promise<void> {
  await (await world.app(await world.leader())).kv.put(key, 1);
}

function untilState(world: FollowWorld, name: string, state: string): Promise<void> {
  return world.until(() => world.follower(name).status().state === state);
}

async function* streamOf(chunks: readonly Uint8Array[]): AsyncIterable<Uint8Array> {
  yield* chunks;
}

/** Runs a program on n1, which is down. */
async function runProgram(
  world: FollowWorld,
  program: (environment: Environment) => Promise<void>,
): Promise<void> {
  let isDone = false;
  world.simulation.host("n1").restart(async (environment) => {
    await program(environment);
    isDone = true;
  });
  await world.until(() => isDone);
  world.crash("n1");
}

describe("a follower whose source has gone back to older data", () => {
  it("keeps the commits that a rolled-back volume lacks, also once the source's log cannot tell", async () => {
    await withFollowers(SHORT_LOG, async (world) => {
      await put(world, "shared");
      await world.start("f1", { of: ["n1"] });
      await untilState(world, "f1", "following");
      world.crash("n1");
      const snapshot = world.simulation.host("n1").storage.clone();
      await world.restart("n1");
      await put(world, "lost by the source");
      await world.caughtUp("f1", "n1");

      world.crash("n1");
      world.simulation.host("n1").replaceStorage(snapshot);
      await world.restart("n1");
      await put(world, "new");
      await untilState(world, "f1", "diverged");
      await world.follower("f1").pause();
      for (let round = 0; round < 3; round++) {
        await world.sleep(65_000);
        for (let at = 0; at < 15; at++) await put(world, `later ${at}`);
        await world.node("n1").store.checkpoint();
      }
      await world.start("f1", { of: ["n1"] });
      await world.sleep(5000);

      expect(
        await (await world.followed("f1")).kv.get("lost by the source", { consistency: "local" }),
      ).toBe(1);
      expect(world.follower("f1").status().state).toBe("diverged");
      world.follower("f1").discardDiverged();
      await world.expectSame("f1", "n1");
    });
  });

  it("sees the fork of a restored copy in which a program has written before it was served", async () => {
    await withFollowers(SHORT_LOG, async (world) => {
      await put(world, "shared");
      await world.start("ahead", { of: ["n1"] });
      await world.start("before", { of: ["n1"] });
      await untilState(world, "ahead", "following");
      await world.sleep(2000);
      const { timestamp: forkTs } = await world.follower("before").pause();
      const chunks: Uint8Array[] = [];
      for await (const chunk of world.node("n1").store.hotCopy()) chunks.push(chunk.slice());
      await put(world, "lost by the source");
      await world.caughtUp("ahead", "n1");

      world.loseDisk("n1");
      await runProgram(world, async (environment) => {
        await restoreCopy(environment, streamOf(chunks), "data");
        for (const key of ["first run", "second run"]) {
          const opened = await openEngine(environment, STORE);
          await opened.engine.database("app").kv.put(key, 1);
          await opened.close();
        }
      });
      await world.restart("n1");
      await world.follower("before").resume();
      await world.sleep(5000);

      expect(
        await (
          await world.followed("ahead")
        ).kv.get("lost by the source", { consistency: "local" }),
      ).toBe(1);
      expect(world.follower("ahead").status()).toMatchObject({ state: "diverged", forkTs });
      await world.expectSame("before", "n1");
      expect(world.simulation.host("n1").storage.files().join()).not.toContain("fork");
    });
  });
});
