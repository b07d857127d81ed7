import { encodeDocument, encodeKey } from "@kvs/codec";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { type ClusterWorld, type ClusterWorldOptions, withNodes } from "./cluster-world.ts";
import { Writer, grow } from "./growth.ts";

/** Forty writes fill more than a sixteenth of such a segment. */
const store = { segmentBytes: 64 << 10 };
const ALONE = { names: ["n1"], spares: ["n2"], store };

async function stopAndStart({ node, crash, restart }: ClusterWorld, name: string): Promise<void> {
  await node(name).close();
  crash(name);
  await restart(name);
}

function baseOf({ node }: ClusterWorld, name: string): number {
  return node(name).raft.core.state.log.baseIndex;
}

test("a server alone replays nothing after a stop, answers a repeated write as before, and can grow", async () => {
  await withNodes(ALONE, async (world) => {
    const writer = new Writer(world);
    await writer.write(100);
    const session = await (await world.app("n1")).replica!.openSession();
    const put = async (isRepeated: boolean): Promise<number> => {
      const write = { session, sequence: 1, floor: 1, isRepeated };
      const options = { ifVersion: undefined, ttlMs: undefined, write };
      return (await world.app("n1")).putRaw(encodeKey("a"), encodeDocument(1), options);
    };
    const version = await put(false);
    const { commitIndex } = world.node("n1").raft.core;
    await world.until(() => world.node("n1").raft.appliedIndex === commitIndex);

    await stopAndStart(world, "n1");

    expect(baseOf(world, "n1")).toBe(commitIndex);
    expect(await put(true)).toBe(version);
    await writer.write(10);
    await grow(world, "n2");
    await writer.check(await world.app("n2"));
  });
});

test("a member of a larger cluster keeps its entries for those who lag", async () => {
  await withNodes({ store }, async (world) => {
    await new Writer(world).write(100);
    await stopAndStart(world, "n1");
    expect(baseOf(world, "n1")).toBe(0);
  });
});

test("a server alone loses no write, at whichever call of its disk the power fails during its stop", async () => {
  const bases = new Set<boolean>();
  for (let calls = 1; ; calls += fixtureSize(3, 1)) {
    let left = Infinity;
    let isClosed = false;
    const onDiskCall: ClusterWorldOptions["onDiskCall"] = () =>
      --left === 0 ? { type: "halt" } : undefined;
    await withNodes({ ...ALONE, seed: calls, onDiskCall }, async (world) => {
      const writer = new Writer(world);
      await writer.write(40);
      left = calls;
      void world.node("n1").close();
      await world.sleep(1000);
      isClosed = left > 0;
      left = Infinity;
      world.crash("n1");
      await world.restart("n1");
      bases.add(baseOf(world, "n1") > 0);
      await writer.check(await world.app("n1"));
    });
    if (isClosed) break;
  }
  expect(bases).toEqual(new Set([false, true]));
});

test("a node whose store was removed refuses to start once its log cannot rebuild the store", async () => {
  for (const count of [1, 100]) {
    const refused: unknown[] = [];
    const onHostFailure = (_host: unknown, error: unknown): "kill" => (refused.push(error), "kill");
    await withNodes({ ...ALONE, onHostFailure }, async (world) => {
      const writer = new Writer(world);
      await writer.write(count);
      await world.node("n1").close();
      world.crash("n1");
      const host = world.simulation.host("n1");
      const isOfStore = (path: string): boolean => /^data\/(log\/|pages)/.test(path);
      for (const path of host.storage.files().filter(isOfStore)) host.storage.removeFile(path);
      host.restart();
      await world.until(() => refused.length > 0 || world.isAtWork("n1"));
      if (count === 1) await writer.check(await world.app("n1"));
      else expect(host.storage.files().filter(isOfStore)).toEqual([]);
    });
    expect(refused).toMatchObject(count === 1 ? [] : [{ code: "SERVER_LOST_DATA" }]);
  }
});
