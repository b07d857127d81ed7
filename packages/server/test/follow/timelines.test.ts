import { describe, expect, it } from "vitest";
import { writeHistoryFile } from "../../src/follow/history-file.ts";
import { type History } from "../../src/follow/history.ts";
import { HISTORY_KEY } from "../../src/follow/timelines.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";

const NOTED: History = [{ id: "a", forkTs: 0 }];

/** Gives a stopped node a history file, as a promotion does. */
async function note(world: ClusterWorld, name: string): Promise<void> {
  const { clusterId } = world.node(name).status();
  world.crash(name);
  let isWritten = false;
  world.simulation.host(name).restart(async (environment) => {
    await writeHistoryFile(environment, "data", { history: NOTED, clusterId });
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

      expect(world.node("n1").clusterRows.get(HISTORY_KEY)).toEqual(NOTED);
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
      expect(world.node("n1").clusterRows.get(HISTORY_KEY)).toEqual(history);
    });
  });
});
