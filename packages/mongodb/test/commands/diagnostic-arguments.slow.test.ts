/** The diagnostic commands, with the arguments that MongoDB documents for them. */
import type { Document } from "mongodb";
import { afterAll, expect, test } from "vitest";
import { ServerParameters } from "../../src/parameters.ts";
import { PASSWORD, startWithAccounts } from "../raw-client.ts";
import { startGateway } from "../world.ts";

const world = await startGateway({
  gateway: { setName: "kvs", parameters: new ServerParameters() },
});
afterAll(() => world.close());
const client = await world.connect();
await client.db("admin").collection("c").insertOne({});

const staged = (stage: Document, aggregate: string | 1 = "c"): Document => ({
  aggregate,
  pipeline: [stage],
  cursor: {},
});
const first = (document: Document): Document => ({ cursor: { firstBatch: [document] } });
const SETTABLE = { settableAtRuntime: true, settableAtStartup: true };

test.for<[command: Document, answer: Document]>([
  [
    staged({ $collStats: { queryExecStats: {} } }),
    first({ queryExecStats: { collectionScans: {} } }),
  ],
  [
    staged({ $collStats: { latencyStats: { histograms: true } } }, "absent"),
    first({ latencyStats: { reads: { histogram: [], ops: 0 } } }),
  ],
  [
    staged({
      $collStats: { storageStats: { verbose: true, waitForLock: false, numericOnly: true } },
    }),
    first({ storageStats: { count: 1 } }),
  ],
  [staged({ $currentOp: { backtrace: true, targetAllNodes: false } }, 1), { ok: 1 }],
  [
    { dbStats: 1, freeStorage: 1 },
    { freeStorageSize: 0, totalFreeStorageSize: 0 },
  ],
  [{ getLog: "*" }, { names: ["global", "startupWarnings"] }],
  [{ getLog: "global" }, { log: [] }],
  [{ getParameter: { showDetails: true }, quiet: 1 }, { quiet: { value: false, ...SETTABLE } }],
  [{ replSetGetConfig: 1, commitmentStatus: true }, { commitmentStatus: true }],
  [{ replSetGetStatus: 1, initialSync: 1 }, { myState: 1 }],
  [{ validate: "c", full: true, checkBSONConformance: true }, { valid: true }],
])("%j is answered", async ([command, answer]) => {
  expect(await client.db("admin").command(command)).toMatchObject(answer);
});

test.for<[command: Document, shown: string, hidden: string]>([
  [{ serverStatus: 1, repl: 0, mem: 1 }, "opcounters", "repl"],
  [{ serverStatus: 1, metrics: false }, "uptime", "metrics"],
  [{ serverStatus: 1, none: 1 }, "version", "opcounters"],
  [
    { getParameter: { allParameters: true, setAt: "runtime" } },
    "quiet",
    "featureCompatibilityVersion",
  ],
  [{ dbStats: 1 }, "totalSize", "freeStorageSize"],
])("%j has %s, and lacks %s", async ([command, shown, hidden]) => {
  const answer = await client.db("admin").command(command);

  expect(answer).toHaveProperty(shown);
  expect(answer).not.toHaveProperty(hidden);
});

test("latencyStats counts the requests to its collection, and gives zeros to an account that may not run top", async () => {
  await using own = await startWithAccounts();
  await own.addUser("ann", ["read@shop"]);
  const statsFor = async (username: string): Promise<Document | null> => {
    const caller = await own.connect({ auth: { username, password: PASSWORD } });
    const $collStats = { latencyStats: {}, storageStats: {}, count: {} };
    return caller.db("shop").collection("c").aggregate([{ $collStats }]).next();
  };
  const shop = (await own.connect({ auth: { username: "root", password: PASSWORD } })).db("shop");
  for (const name of ["c", "c", "other"]) await shop.collection(name).insertOne({});
  await shop.collection("c").findOne();

  const [ofRoot, ofAnn] = [await statsFor("root"), await statsFor("ann")];

  expect(ofRoot).toMatchObject({
    count: 2,
    latencyStats: { reads: { ops: 1 }, writes: { ops: 2 } },
  });
  expect(ofAnn).toMatchObject({
    storageStats: { count: 2 },
    latencyStats: { writes: { ops: 0, latency: 0 } },
  });
});
