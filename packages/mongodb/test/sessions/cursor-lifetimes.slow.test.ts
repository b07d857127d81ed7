/** The times of cursors, with the defaults, on the simulated clock. */
import type { Document } from "bson";
import { expect, test } from "vitest";
import { type Cluster, withCluster } from "./cluster.ts";

const MINUTE_MS = 60_000;
const OPTIONS = { names: ["n1"], untilMs: 90 * MINUTE_MS };

/** Opens a cursor, and gives a function that reads one more document and returns `ok` or the name of the error. */
async function openCursor(
  cluster: Cluster,
  members: Document = {},
): Promise<() => Promise<unknown>> {
  const first = await cluster.ask("n1", { find: "c", batchSize: 1, ...members });
  const getMore = { getMore: first!["cursor"].id, collection: "c", batchSize: 1 };
  const session = "lsid" in members ? { lsid: members["lsid"] } : {};
  return async () => (await cluster.ask("n1", { ...getMore, ...session }))!["codeName"] ?? "ok";
}

async function fill(cluster: Cluster): Promise<void> {
  const documents = Array.from({ length: 10 }, (_, _id) => ({ _id }));
  await cluster.ask(await cluster.primary(), { insert: "c", documents });
}

test("a cursor lives as long as its session, and without one for ten idle minutes", () =>
  withCluster(OPTIONS, async (cluster) => {
    await fill(cluster);
    const inSession = (more: Document = {}): Promise<() => Promise<unknown>> =>
      openCursor(cluster, { lsid: cluster.session().lsid, ...more });
    const [refreshed, used] = [cluster.session().lsid, cluster.session().lsid];
    const alone = [await openCursor(cluster), await openCursor(cluster)];
    const untimed = await openCursor(cluster, { noCursorTimeout: true });
    const idle = [await inSession(), await inSession(), await inSession({ noCursorTimeout: true })];
    const prolonged = [];
    for (const lsid of [refreshed, used, refreshed]) prolonged.push(await inSession({ lsid }));
    const startMs = cluster.environment.clock.monotonicMs();
    const until = (minutes: number): Promise<void> =>
      cluster.idle(
        Math.ceil(startMs + minutes * MINUTE_MS - cluster.environment.clock.monotonicMs()),
      );

    await until(9.9);
    expect(await alone[0]!()).toBe("ok");
    await until(10.1);
    expect([await alone[0]!(), await alone[1]!()]).toEqual(["ok", "CursorNotFound"]);
    await cluster.ask("n1", { refreshSessions: [refreshed] });
    await cluster.ask("n1", { count: "c", lsid: used });
    await until(29.9);
    expect([await idle[0]!(), await alone[0]!()]).toEqual(["ok", "CursorNotFound"]);
    await until(30.1);
    expect([await idle[1]!(), await idle[2]!()]).toEqual(["CursorNotFound", "CursorNotFound"]);
    await until(40);
    expect(await prolonged[1]!()).toBe("ok");
    const before = await cluster.ask("n1", { serverStatus: 1 });
    await until(40.2);

    expect(before!["metrics"].cursor).toEqual({ timedOut: 4, open: { total: 5 } });
    expect([await prolonged[0]!(), await prolonged[2]!()]).toEqual([
      "CursorNotFound",
      "CursorNotFound",
    ]);
    expect([await untimed(), await idle[0]!()]).toEqual(["ok", "ok"]);
  }));

test.each(["endSessions", "killSessions", "killAllSessions"])(
  "%s ends the cursors of sessions",
  (name) =>
    withCluster(OPTIONS, async (cluster) => {
      await fill(cluster);
      const { lsid } = cluster.session();
      const isOfAll = name === "killAllSessions";
      const named = await openCursor(cluster, { lsid });
      const other = await openCursor(cluster, { lsid: cluster.session().lsid });
      const alone = await openCursor(cluster);

      await cluster.ask("n1", { [name]: isOfAll ? [] : [lsid] });

      const outcomes = [await named(), await other(), await alone()];
      expect(outcomes).toEqual(["CursorNotFound", isOfAll ? "CursorNotFound" : "ok", "ok"]);
    }),
);
