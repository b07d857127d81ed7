import { type Environment, KvsError } from "@kvs/env";
import { type RaftNode } from "@kvs/raft";
import { type DiskVerdict, Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { type DiskSpace } from "../../src/replication/disk-space.ts";
import { type Fence } from "../../src/replication/fence.ts";
import { Leadership } from "../../src/replication/leadership.ts";
import { type StoreMachine } from "../../src/replication/store-machine.ts";
import { withNodes } from "./cluster-world.ts";

const SYNC_FAILS: DiskVerdict = { type: "error", code: "DISK_SYNC_FAILED", isSticky: true };

test("a leader whose pages cannot be synced any more ends without a further write, and another leads", async () => {
  let failing: string | undefined;
  const ended: string[] = [];
  await withNodes(
    {
      onDiskCall: (host, { operation, path }) =>
        host === failing && operation === "datasync" && path.endsWith("pages.kvs")
          ? SYNC_FAILS
          : undefined,
      onHostFailure: ({ name }) => {
        if (name === "body") return "fail";
        ended.push(name);
        return "kill";
      },
    },
    async ({ app, leader, node, until, sleep }) => {
      const first = await leader();
      await (await app(first)).kv.put("a", 1);
      await sleep(5000); // until the cluster has written what it keeps for itself
      failing = first;
      void node(first)
        .store.checkpoint()
        .catch(() => undefined);
      await until(() => ended.length > 0);
      const second = await leader(first);
      expect(await (await app(second)).kv.get("a")).toBe(1);
    },
  );
  expect(ended).toEqual([failing]);
});

test("a node whose pages cannot be synced as it starts ends, and serves once the disk is well", async () => {
  let isFailing = false;
  let ends = 0;
  await withNodes(
    {
      names: ["n1"],
      onDiskCall: (_host, { operation, path }) =>
        isFailing && operation === "datasync" && path.endsWith("pages.kvs")
          ? SYNC_FAILS
          : undefined,
      onHostFailure: ({ name }) => {
        if (name === "body") return "fail";
        ends++;
        isFailing = false;
        return "kill";
      },
    },
    async ({ app, leader, crash, restart, until, simulation }) => {
      await leader();
      await (await app("n1")).kv.put("a", 1);
      crash("n1");
      isFailing = true;
      void restart("n1").catch(() => undefined);
      await until(() => ends > 0 && !simulation.host("n1").isAlive);
      await restart("n1");
      expect(await (await app("n1")).kv.get("a")).toBe(1);
    },
  );
  expect(ends).toBe(1);
});

test("a node that cannot open its data for writes does not go on leading", async () => {
  const damaged = new KvsError("PAGER_DAMAGED_PAGE", "page 7 is damaged", { outcome: "none" });
  expect(await failuresOfLeader(damaged)).toEqual([damaged, damaged]);
});

/** What stops the replica of a node that was elected but whose data cannot be opened, and whoever waits for it. */
async function failuresOfLeader(error: KvsError): Promise<readonly unknown[]> {
  const failures: unknown[] = [];
  const node: unknown = {
    role: "leader",
    core: { term: 3 },
    readIndex: () => Promise.resolve(1),
    fail: (failure: unknown) => failures.push(failure),
  };
  const simulation = new Simulation({ seed: 1 });
  const main = async (environment: Environment): Promise<void> => {
    const leadership = new Leadership({
      environment,
      node: node as RaftNode,
      machine: {} as StoreMachine,
      diskSpace: {} as DiskSpace,
      fence: {} as Fence,
      timelineCount: () => 0,
      engineParts: () => Promise.reject(error),
      prepare: () => Promise.resolve(),
      leader: () => undefined,
      stall: () => false,
    });
    leadership.followRole();
    await leadership.untilReady().catch((reason: unknown) => failures.push(reason));
  };
  simulation.addHost("n1", { main });
  await simulation.run({ untilMs: 1000 });
  return failures;
}
