/** What today's leases, queues and migrations do while a released server answers. */
import { connect } from "@kvs/client";
import { type Job, migrate } from "@kvs/protocol";
import { expect, vi } from "vitest";
import { PATIENCE_MS, RunningNodes, type ServerProgram } from "./running-nodes.ts";

const LONG = { ttlMs: PATIENCE_MS };

/** Queues, migrations and groups are refused. A lease can be taken on every release, but the wait for one needs live queries. */
export async function useReleasedServer(
  folder: string,
  released: ServerProgram,
  format: number,
): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1"], released);
  await using db = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  const mail = db.queue("mail");
  const addWithData = (): Promise<unknown> =>
    db.transaction(async (tx) => [await tx.put("order", 1), await tx.queue("mail").add(1)]);

  await expect(mail.add(1)).rejects.toThrow(tooOldFor("add-jobs"));
  await expect(addWithData()).rejects.toThrow(tooOldFor("add-jobs"));
  await expect(mail.work(() => {}).closed).rejects.toThrow(tooOldFor("claim-jobs"));
  expect(await db.kv.get("order")).toBeUndefined();
  await expect(migrate(db, { collections: { users: {} } }, LONG)).rejects.toThrow(
    format === 1 ? "use a newer server" : tooOldFor("declare"),
  );

  // The React hook takes this refusal as its sign to follow each query alone.
  for (const options of [undefined, { consistency: "local" }] as const) {
    const group = db.live({ users: db.collection("users").find({}, options) });
    await expect(group.next()).rejects.toThrow("PROTOCOL_UNKNOWN_CODE");
  }

  const lease = await db.lease("billing", LONG);
  await lease.transaction((tx) => tx.put("billed", 1));
  expect(await db.tryLease("billing")).toBeUndefined();
  const waiting = db.lease("billing");
  if (format < 16) return await expect(waiting).rejects.toThrow("upgrade the server");
  await lease.release();
  expect((await waiting).token).toBeGreaterThan(lease.token);
}

/** The leadership passes to a released node and back, while a job runs and a lease is held. */
export async function workWhileHalfUpgraded(
  folder: string,
  released: ServerProgram,
): Promise<void> {
  await using nodes = await RunningNodes.start(folder, ["n1", "n2", "n3"], released);
  await nodes.whenWhole();
  await nodes.stop("n1");
  await nodes.start("n1");
  await using db = await connect(nodes.url, { timeoutMs: PATIENCE_MS });
  const [mail, results] = [db.queue("mail"), db.collection("results")];
  // A busy machine may elect another leader at any time, so each step can be repeated.
  const under = <T>(leader: string, step: () => Promise<T>): Promise<T> =>
    vi.waitFor(async () => {
      if ((await db.cluster().getLeader())?.name !== leader)
        await db.cluster().transferLeadership(leader);
      return step();
    }, PATIENCE_MS);
  const goOn = Promise.withResolvers<void>();
  let hasStarted = false;
  const errors = new Set<string>();
  const handle = async ({ key, finish }: Job): Promise<void> => {
    hasStarted = true;
    await goOn.promise;
    await finish((tx) => tx.collection("results").insert({ key }));
  };
  const jobs = ["a", "b", "c"].map((key) => ({ key, data: 1 }));
  await under("n1", () => mail.addMany(jobs));
  const lease = await db.lease("billing", LONG);
  let closed: Promise<void> | undefined;
  await under("n1", async () => {
    // A worker ends if its first request meets a released leader.
    closed ??= mail
      .work({ ...LONG, onError: (error) => errors.add(String(error)) }, handle)
      .closed.catch(() => (closed = undefined));
    expect(hasStarted).toBe(true);
  });

  await under("n2", async () => {
    await expect(mail.add(1, { key: "c" })).rejects.toThrow(tooOldFor("add-jobs"));
  });
  await lease.transaction((tx) => tx.put("billed", 1));
  await lease.release();
  const next = await db.lease("billing");
  goOn.resolve();
  await under("n2", async () => expect([...errors].join()).toContain(tooOldFor("claim-jobs")));
  await under("n1", async () => expect(await db.collection("_kvs.queue.mail").count()).toBe(0));

  expect(await results.find({ sort: "key" }).toArray()).toMatchObject(
    jobs.map(({ key }) => ({ key })),
  );
  expect(next.token).toBeGreaterThan(lease.token);
}

function tooOldFor(request: string): string {
  return `the server is too old for the request "${request}"; upgrade it`;
}
