/**
 * Transfers between two servers, beside the same transfers within one of them. 64 callers each read and write two accounts
 * that nobody else uses meanwhile. The peer `single` has both accounts on the first server, and uses `db.transaction`.
 */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { assert } from "@kvs/env/internal";
import { type Database, type Transaction, transactionAcross } from "@kvs/protocol";
import { runCallers } from "../load.ts";
import { KvsServer } from "../servers/kvs-server.ts";
import { type Contender, type Measure } from "../suite.ts";

const CALLERS = 64;
const ACCOUNTS = 10_000;
const TRANSFERS = 10_000;

type Transfer = (databases: readonly Database[], account: number) => Promise<void>;

export function acrossMeasure(): Measure {
  const across: Transfer = (databases, account) =>
    transactionAcross(databases, ([from, to]) => move(from!, to!, account));
  const single: Transfer = ([only], account) => only!.transaction((tx) => move(tx, tx, account));
  return {
    id: "cloud.across",
    unit: "1/s",
    ...contender(2, across),
    peers: [{ name: "single", ...contender(1, single) }],
  };
}

function contender(serverCount: number, transfer: Transfer): Contender {
  let databases: Database[] = [];
  return {
    prepare: async ({ folder }) => {
      const start = (): Promise<KvsServer> => KvsServer.start(mkdtempSync(join(folder, "across-")));
      const servers = await Promise.all(Array.from({ length: serverCount }, start));
      databases = await Promise.all(servers.map((server) => connect(server.url("app"))));
      const dispose = async (): Promise<void> => {
        await Promise.all(databases.map((database) => database.close()));
        await Promise.all(servers.map((server) => server.stop()));
      };
      return { type: "ready", dispose };
    },
    run: async (context) => {
      const count = context.operations(TRANSFERS);
      const sample = await runCallers(CALLERS, count, (at) => transfer(databases, at % ACCOUNTS));
      const taken = await databases[0]!.kv.get<number>(["from", 0]);
      const given = await databases.at(-1)!.kv.get<number>(["to", 0]);
      assert(given === -taken!, "no money is made or lost");
      return sample;
    },
  };
}

async function move(from: Transaction, to: Transaction, account: number): Promise<void> {
  await from.put(["from", account], ((await from.get<number>(["from", account])) ?? 0) - 1);
  await to.put(["to", account], ((await to.get<number>(["to", account])) ?? 0) + 1);
}
