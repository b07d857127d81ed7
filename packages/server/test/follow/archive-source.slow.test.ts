import {
  BackupWriter,
  hashContents,
  openStoreSource,
  restoreBackup,
} from "@kvs/archive/core/internal";
import { MemoryObjectStore } from "@kvs/archive/testing";
import { type Environment } from "@kvs/env";
import { type OpenedStore, openEngine } from "@kvs/query/engine/internal";
import { type Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { archiveSource } from "../../src/follow/archive-source.ts";
import { StreamFollower } from "../../src/follow/stream-follower.ts";
import { type Position } from "../../src/timelines/history.ts";
import { withBackups } from "../backup/backup-world.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";

const SMALL = { memoryBytes: 1 << 20, segmentBytes: 64 << 10 };

type Objects = Map<string, Uint8Array>;

function sourceOf(environment: Environment, objects: Objects): ReturnType<typeof archiveSource> {
  return archiveSource(environment, { target: new MemoryObjectStore(environment, objects) });
}

function follow({ environment }: ClusterWorld, objects: Objects): Promise<StreamFollower> {
  const sources = [sourceOf(environment, objects)];
  return StreamFollower.open(environment, { store: { ...SMALL, path: "standby" }, sources });
}

async function expectEqual(
  world: ClusterWorld,
  follower: StreamFollower,
  store: Store,
): Promise<void> {
  await world.until(() => follower.version === store.publishedTs);
  const hash = (each: Store): Promise<unknown> => hashContents(world.environment, each);
  expect(await hash(follower.store)).toEqual(await hash(store));
}

/** As `open(path, { backupTo })`. */
function openEmbedded(
  { environment }: ClusterWorld,
  path: string,
  objects: Objects,
  takeOver?: number,
): Promise<OpenedStore> {
  const start = async (store: Store) => {
    const source = await openStoreSource(environment, store, { path, identity: path });
    const target = new MemoryObjectStore(environment, objects);
    return BackupWriter.start(environment, { source, target, takeOver }) as never;
  };
  const plan = { holdBytes: 1 << 20, check: () => Promise.resolve(), start };
  return openEngine(environment, { ...SMALL, path }, plan);
}

test("a follower of a cluster's target gets every commit, and its lag grows while the cluster is idle", async () => {
  const objects: Objects = new Map();
  await withBackups({ objects }, async (backups, world) => {
    await backups.write(5);
    const follower = await follow(world, objects);
    await backups.write(10, { pauseMs: 300 });
    const leader = await world.leader();
    await backups.untilArchived();
    world.kill(leader);
    const next = world.node(await world.leader(leader));
    await backups.write(10, { pauseMs: 300 });

    await expectEqual(world, follower, next.store);
    await world.sleep(60_000);

    expect(follower.history).toEqual(next.history);
    expect(follower.statePath).toBe("standby/state-1");
    expect(follower.status()).toMatchObject({ state: "following", error: undefined });
    expect(follower.status().lagMs).toBeGreaterThan(59_000);
    await follower.close();
  });
});

test("a position on another timeline is accepted only if the target's log begins that timeline", async () => {
  const objects: Objects = new Map();
  await withBackups({ objects, names: ["n1"] }, async (backups, world) => {
    await backups.write(1);
    await backups.untilArchived();
    const { history, store } = world.node("n1");
    const [app, forkTs] = [await world.app("n1"), store.publishedTs];
    const [own, other] = ["a".repeat(32), "b".repeat(32)];
    const source = sourceOf(world.environment, objects);
    const answer = async (id: string, timestamp: number): Promise<string> => {
      const position: Position = { history: [...history, { id, forkTs }], timestamp };
      return (await source.commitsAfter(position, new AbortController().signal)).type;
    };
    expect(await answer(other, forkTs + 1)).toBe("behind");

    await app.kv.put("as the history's row would", own);
    const { version } = await app.kv.put("later", 1);
    await backups.untilArchived();

    expect(await answer(own, version)).toBe("commits");
    expect(await answer(other, version)).toBe("diverged");
  });
});

test("an embedded database is followed from its first moment, and past a gap", () =>
  withNodes({ names: [] }, async (world) => {
    const objects: Objects = new Map();
    let primary = await openEmbedded(world, "app", objects);
    let follower = await follow(world, objects);
    await world.until(() => follower.status().state === "following");
    await primary.engine.database("app").kv.put("first", 1);
    await expectEqual(world, follower, primary.store);
    await Promise.all([primary.close(), follower.close()]);

    const options = { ...SMALL, path: "app", commitStream: false } as const;
    const unwatched = await openEngine(world.environment, options);
    await unwatched.engine.database("app").kv.put("in the gap", 2);
    await unwatched.close();
    primary = await openEmbedded(world, "app", objects);
    follower = await follow(world, objects);

    await expectEqual(world, follower, primary.store);
    expect([...objects.keys()]).toContain("timelines/000002");
    await Promise.all([primary.close(), follower.close()]);
  }).then(() => undefined));

test.each(["restored to an earlier moment", "unrelated"])(
  "a follower keeps its data when a database that is %s takes the target over",
  async (kind) => {
    await withNodes({ names: [] }, async (world) => {
      const { environment } = world;
      const objects: Objects = new Map();
      const primary = await openEmbedded(world, "app", objects);
      const follower = await follow(world, objects);
      await world.until(() => follower.status().state === "following");
      const { version } = await primary.engine.database("app").kv.put("early", 1);
      await primary.engine.database("app").kv.put("late", 2);
      await expectEqual(world, follower, primary.store);
      const before = follower.version;
      await primary.close();

      const target = new MemoryObjectStore(environment, objects);
      if (kind !== "unrelated")
        await restoreBackup(environment, { target, path: "other", at: { version }, store: SMALL });
      const other = await openEmbedded(world, "other", objects, 1);
      await other.engine.database("app").kv.put("late", 3);
      await world.until(() => follower.status().state === "diverged");

      expect(follower.version).toBe(before);
      expect(await follower.engine.database("app").kv.get("late")).toBe(2);
      await Promise.all([other.close(), follower.close()]);
    });
  },
);
