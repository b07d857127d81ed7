import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ConnectedDatabase } from "@kvs/client";
import { ALL_CASES, APPLICATION_CASES } from "../src/all-cases.ts";
import { ServerCluster } from "../src/server-cluster.ts";
import { ServerProcess, connectPatiently } from "../src/server-process.ts";
import { type Subject } from "../src/subject.ts";

/** Before this case the leader of a cluster dies: the rest is for the two that are left. */
const KILL_BEFORE = Math.floor(ALL_CASES.length / 2);

/** One server for all cases, each of which has a database of its own. */
export function serverSubject(...flags: string[]): Subject {
  let folder = "";
  let server: ServerProcess;
  return {
    offers: ["reopen", "connect"],
    async start() {
      folder = await mkdtemp(join(tmpdir(), "kvs-conformance-"));
      server = await ServerProcess.start(folder, ...flags);
    },
    async stop() {
      await server.stop();
      await rm(folder, { recursive: true });
    },
    newStore: async (caseNumber) => ({
      database: `case-${caseNumber}`,
      open: (database) => server.connect(database),
    }),
  };
}

/** One server with logins, on which each case is a tenant. */
export function tenantSubject(): Subject {
  let folder = "";
  let server: ServerProcess;
  let root: ConnectedDatabase;
  return {
    offers: ["connect"],
    cases: APPLICATION_CASES,
    async start() {
      folder = await mkdtemp(join(tmpdir(), "kvs-conformance-"));
      server = await ServerProcess.start(folder);
      root = await connectPatiently(server.url("default"), {
        user: "root",
        password: "correct horse",
        setupCode: "",
      });
    },
    async stop() {
      await root.close();
      await server.stop();
      await rm(folder, { recursive: true });
    },
    async newStore(caseNumber) {
      const { database, user, password } = await root.tenants().create(`case-${caseNumber}`);
      return { database, open: (name) => connectPatiently(server.url(name), { user, password }) };
    },
  };
}

/** One cluster of three servers for all cases. */
export function clusterSubject(...flags: string[]): Subject {
  let folder = "";
  let stores = 0;
  let cluster: ServerCluster;
  let isLeaderDead = false;
  return {
    offers: ["reopen", "connect"],
    term: () => cluster.term(),
    async start() {
      folder = await mkdtemp(join(tmpdir(), "kvs-conformance-"));
      cluster = await ServerCluster.start(folder, ...flags);
    },
    async stop() {
      await cluster.stop();
      await rm(folder, { recursive: true });
    },
    newStore: async (caseNumber) => {
      if (caseNumber >= KILL_BEFORE && !isLeaderDead) {
        isLeaderDead = true;
        await cluster.killLeader();
      }
      return { database: `store-${++stores}`, open: (database) => cluster.connect(database) };
    },
  };
}
