import { type Database } from "@kvs/protocol";
import { expect, test } from "vitest";
import { connectWith } from "../src/connect-with.ts";
import { NODES, withReplicas } from "./replicated-world.ts";
import { type World, withServer } from "./world.ts";

const ROUND_TRIP_MS = 100;
const FAR = { delayMinMs: ROUND_TRIP_MS / 2, delayMeanMs: 0 };
const DOCUMENTS = 30_000;

// The simulator opens a socket in one round trip. The others are the HELLO, the session and the
// put, and after a follower's HELLO another socket and HELLO.
test.each([
  ["leader", 4],
  ["follower", 6],
])("connect, one put and close with a %s as the first host take %i round trips", (first, trips) =>
  withReplicas({}, async ({ environment, simulation, leader, sleep }) => {
    const leading = await leader();
    const followers = NODES.filter((name) => name !== leading);
    const hosts = first === "leader" ? [leading, ...followers] : [...followers, leading];
    await sleep(1000);
    for (const name of NODES) {
      simulation.network.override("client", name, FAR);
      simulation.network.override(name, "client", FAR);
    }
    const startMs = environment.clock.monotonicMs();

    const db = await connectWith(environment, `kvs://${hosts.join()}/app`);
    await db.kv.put("a", 1);
    await db.close();

    expect(Math.round((environment.clock.monotonicMs() - startMs) / ROUND_TRIP_MS)).toBe(trips);
  }),
);

/** Stores the documents, and returns a client that is a long round trip away. */
async function connectFromAfar({ connect, simulation }: World): Promise<Database> {
  const documents = Array.from({ length: DOCUMENTS }, (_, _id) => ({ _id }));
  await (await connect()).collection("c").insertMany(documents);
  simulation.network.configure(FAR);
  return connect();
}

test("a loop over a long result takes few round trips from afar, and gets all of it in order", () =>
  withServer({}, async (world) => {
    const db = await connectFromAfar(world);
    const { clock } = world.environment;
    const startMs = clock.monotonicMs();

    const ids = [];
    for await (const { _id } of db.collection("c").find({}, { exact: true })) ids.push(_id);

    expect(ids).toEqual(Array.from({ length: DOCUMENTS }, (_, at) => at));
    expect(Math.round((clock.monotonicMs() - startMs) / ROUND_TRIP_MS)).toBeLessThanOrEqual(7);
  }));

test("the cursor of a loop that slows down after its steps have grown does not expire", () =>
  withServer({ server: { limits: { cursorIdleMs: 5000 } } }, async (world) => {
    const db = await connectFromAfar(world);

    let count = 0;
    for await (const _ of db.collection("c").find()) {
      if (++count > 8000 && count % 500 === 0) await world.sleep(2000);
    }

    expect(count).toBe(DOCUMENTS);
  }));
