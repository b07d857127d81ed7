import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ALL_CASES } from "../src/all-cases.ts";
import { ServerCluster } from "../src/server-cluster.ts";
import { testSubject } from "./test-subject.ts";

/** Before this case the leader dies: the rest is for the two that are left. */
const KILL_BEFORE = Math.floor(ALL_CASES.length / 2);

let folder = "";
let stores = 0;
let cluster: ServerCluster;
let isLeaderDead = false;

testSubject({
  term: () => cluster.term(),
  async start() {
    folder = await mkdtemp(join(tmpdir(), "kvs-conformance-"));
    cluster = await ServerCluster.start(folder);
  },
  async stop() {
    await cluster.stop();
    await rm(folder, { recursive: true });
  },
  newStore: async (caseNumber) => {
    if (caseNumber >= KILL_BEFORE && !isLeaderDead) {
      isLeaderDead = true;
      // A format is raised only while every node answers, and no case before may have needed it.
      await using database = await cluster.connect("format");
      await database.collection("things").setSchema({});
      await cluster.killLeader();
    }
    return {
      database: `store-${++stores}`,
      open: (database) => cluster.connect(database),
      isLasting: true,
      isShared: true,
    };
  },
});
