import { describe, expect, it } from "vitest";
import { TIMELINES_KEY } from "../../src/replication/timelines.ts";
import { type History } from "../../src/timelines/history.ts";
import { writeTimelinesFile } from "../../src/timelines/timelines-file.ts";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const NOTED: History = [{ id: "a", forkTs: 0 }];

/** Gives a stopped node a history file, as a promotion does. */
async function note(world: ClusterWorld, name: string): Promise<void> {
  const { clusterId } = world.node(name).status();
  world.crash(name);
  let isWritten = false;
  world.simulation.host(name).restart(async (environment) => {
    await writeTimelinesFile(environment, "data", { history: NOTED, clusterId });
    isWritten = true;
  });
  await world.until(() => isWritten);
  world.crash(name);
  await world.restart(name);
}

describe("the history of a cluster", () => {
  it("is empty until it is needed, and is committed by the leader that finds it in its file", async () => {
    await withNodes({ names: ["n1"] }, async (world) => {
      await (await world.app(await world.leader())).kv.put("a", 1);
      expect(world.node("n1").history).toEqual([]);

      await note(world, "n1");

      expect(world.node("n1").clusterRows.get(TIMELINES_KEY)).toEqual(NOTED);
    });
  });

  it("stays in a node's file when that node gets a snapshot from before the row", async () => {
    await withNodes({ raft: { snapshotEntries: 10, keptEntries: 2 } }, async (world) => {
      const leader = await world.leader();
      const other = leader === "n1" ? "n2" : "n1";
      await note(world, other);
      world.crash(other);
      const { kv } = await world.app(leader);
      for (let at = 0; at < 60; at++) {
        await kv.put("a", at);
        if (at % 10 === 0) await world.node(leader).store.checkpoint();
      }

      await world.restart(other);
      await world.until(() => world.node(other).statePath === "data/state-1");
      expect(world.node(other).history).toEqual(NOTED);
      world.crash(other);
      await world.restart(other);

      expect(world.node(other).history).toEqual(NOTED);
      expect(world.node(other).clusterRows.get(TIMELINES_KEY)).toBeUndefined();
    });
  });

  it("forks once at the last commit when a cluster is recovered", async () => {
    await withNodes({ names: ["n1"] }, async (world) => {
      await world.leader();
      await note(world, "n1");
      await (await world.app("n1")).kv.put("a", 1);
      await world.sleep(2000);
      const forkTs = world.node("n1").store.publishedTs;
      world.crash("n1");
      await world.recover("n1", false);

      await world.restart("n1");
      world.crash("n1");
      await world.restart("n1");

      const history = [...NOTED, { id: expect.stringMatching(/^[0-9a-f]{32}$/), forkTs }];
      expect(world.node("n1").history).toEqual(history);
      expect(world.node("n1").clusterRows.get(TIMELINES_KEY)).toEqual(history);
    });
  });
});
