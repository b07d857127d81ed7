import { sleep } from "@kvs/env";
import { type Job } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Machine } from "./machine.ts";

const JOBS = 12;
const TTL = { ttlMs: 1000 };

test.for(["is killed", "closes"])(
  "when the owner of a folder %s, the others keep their jobs and leases, and get the owner's",
  async (how) => {
    const machine = new Machine();
    const [owner, ...others] = [
      await machine.open(machine.a),
      await machine.open(machine.b),
      await machine.open(machine.c),
    ];
    const [started, goOn, finished] = [
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
    ];
    let [startCount, finishCount] = [0, 0];
    const handle =
      (stall: Promise<void>) =>
      async ({ data, attempt, finish }: Job) => {
        await finish(async (tx) => {
          await tx.collection("results").insert({ data, attempt });
          if (++startCount === 3) started.resolve();
          await stall;
          // After the takeover, one body goes on with a call and another with its commit.
          if (data === 1) await tx.get("any");
        });
        if (++finishCount === JOBS) finished.resolve();
      };
    await machine.until(
      owner.queue("mail").addMany(Array.from({ length: JOBS }, (_, data) => ({ data }))),
    );
    const { token } = await machine.until(owner.lease("owner", TTL));
    const kept = await machine.until(
      Promise.all(others.map((each, at) => each.lease(`other-${at}`, TTL))),
    );
    const waiting = others[1].lease("owner", TTL);
    owner.queue("mail").work(TTL, handle(new Promise(() => {})));
    for (const each of others) each.queue("mail").work(TTL, handle(goOn.promise));
    await machine.until(started.promise);

    if (how === "closes") await machine.until(owner.close());
    else machine.a.kill();
    await machine.until(sleep(machine.b.environment.clock, 3 * TTL.ttlMs));
    goOn.resolve();

    await machine.until(finished.promise);
    const results = await machine.until(
      others[0].collection<{ attempt: number }>("results").find({ sort: "data" }).toArray(),
    );
    expect(results).toMatchObject(Array.from({ length: JOBS }, (_, data) => ({ data })));
    expect(results.filter((each) => each.attempt !== 1)).toHaveLength(how === "closes" ? 0 : 1);
    expect((await machine.until(waiting)).token).toBeGreaterThan(token);
    for (const lease of kept) await machine.until(lease.transaction((tx) => tx.put(lease.name, 1)));
  },
);
