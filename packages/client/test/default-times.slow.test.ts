/** Each time that the manual names for clients of a server, with the default settings, from both sides. */
import { expect, test } from "vitest";
import { codeOf, withAccess } from "./access/access-world.ts";
import { withReplicas } from "./replicated-world.ts";

const SECOND_MS = 1000;
const HOUR_MS = 3_600_000;
const WITHOUT_LOGIN = { isEmpty: true };

test("a transaction on a server may be idle for 60 s after each call", () =>
  withAccess(WITHOUT_LOGIN, async (world) => {
    const transaction = await world.root.begin();
    const outcomes: unknown[] = [];

    for (const idleMs of [58 * SECOND_MS, 58 * SECOND_MS, 63 * SECOND_MS]) {
      await world.sleep(idleMs);
      outcomes.push(await codeOf(transaction.put("key", idleMs)));
    }

    expect(outcomes).toEqual(["ok", "ok", "TXN_TIMEOUT"]);
  }));

test("a request waits 10 s for a server that stands still", () =>
  withAccess(WITHOUT_LOGIN, async ({ root, simulation }) => {
    const outcomes: unknown[] = [];

    for (const stallMs of [9 * SECOND_MS, 11 * SECOND_MS]) {
      simulation.host("n1").pause(stallMs);
      outcomes.push(await codeOf(root.kv.get("key")));
    }

    expect(outcomes).toEqual(["ok", "DEADLINE_EXCEEDED"]);
  }));

test("a token to join works for an hour", () =>
  withAccess(WITHOUT_LOGIN, async (world) => {
    const outcomes: unknown[] = [];

    for (const [at, ageMs] of [HOUR_MS + 10 * SECOND_MS, HOUR_MS - 10 * SECOND_MS].entries()) {
      const { token } = await world.root.cluster().addNode();
      world.simulation.host("n1").clock.jump(ageMs);
      const request = {
        token,
        name: `m${at}`,
        address: `m${at}:5000`,
        attempt: "1",
        version: 1,
        newestFormat: 25,
      };
      outcomes.push(await codeOf(world.node("n1").joinCluster(request)));
    }

    expect(outcomes).toEqual(["JOIN_TOKEN_EXPIRED", "ok"]);
  }));

test("the build of an index may outlast a timeout that is shorter than the server's wait for it", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const [patient, hasty] = [await world.connect(), await world.connect({ timeoutMs: 400 })];
    await patient.collection("things").insertMany(["a", "b"].map((_id) => ({ _id, n: 1 })));
    // The build of a unique index waits for the lock of a duplicate.
    const holder = await patient.begin();
    await holder.collection("things").update("b", { n: 2 });

    const building = hasty.collection("things").createIndex({ n: 1 }, { unique: true });
    const early = await Promise.race([building, world.sleep(3 * SECOND_MS)]);
    await patient.collection("things").delete("a");
    await holder.rollback();

    expect([early, await building]).toEqual([undefined, "n_1"]);
  }));

test("a tail may be idle for longer than a timeout that is shorter than its usual wait", () =>
  withReplicas({}, async (world) => {
    await world.leader();
    const [patient, hasty] = [await world.connect(), await world.connect({ timeoutMs: 400 })];
    await patient.createCollection("log", { capped: true, size: 10_000 });
    const tail = hasty.collection("log").find().tail();

    const first = tail.next();
    await Promise.race([first, world.sleep(3 * SECOND_MS)]);
    await patient.collection("log").insert({ line: 1 });

    expect((await first).value).toMatchObject({ line: 1 });
    await tail.return();
  }));
