/** `node main.ts ID` runs node 1, 2 or 3. `POST /` adds one to the counter, and `GET /` reads it. */
import { createServer } from "node:http";
import { createNodeEnvironment, isKvsError } from "kvsdb/env";
import { DiskSnapshotStore, MultiRaft, NetworkTransport, WalLogStore } from "kvsdb/raft";
import { Counter, encode } from "./counter.ts";

const MEMBERS = [1, 2, 3];
const HOST = "127.0.0.1";
const BASE_PORT = Number(process.env.BASE_PORT ?? 8000);
const httpPortOf = (id: number): number => BASE_PORT + id;
const raftPortOf = (id: number): number => BASE_PORT + 10 + id;

const self = Number(process.argv[2]);
if (!MEMBERS.includes(self)) throw new Error("name the node: node main.ts 1, 2 or 3");

// The log and the snapshots are on disk. After a restart, Raft rebuilds the counter from them.
const environment = createNodeEnvironment({ root: process.cwd() });
const folder = `node-${self}`;
await environment.disk.makeDirectory(folder);
const logs = await WalLogStore.open(environment, { path: `${folder}/log` });

const transport = await NetworkTransport.open(environment, {
  self,
  cluster: 1,
  host: HOST,
  port: raftPortOf(self),
  addressOf: (id) => `ws://${HOST}:${raftPortOf(id)}/`,
});
const counter = new Counter();
const node = await new MultiRaft(environment, { self, transport }).open({
  group: 1,
  log: await logs.group(1, { incoming: MEMBERS }),
  machine: counter,
  snapshots: new DiskSnapshotStore(environment, `${folder}/snapshot`),
});

async function read(): Promise<number> {
  await node.readIndex(); // waits until this node has applied all that any node has acknowledged
  return counter.value;
}

createServer(async (request, response) => {
  try {
    // `submit` resolves when a majority has the command on disk, and this node has applied it.
    const value = await (request.method === "POST" ? node.submit(encode(1)) : read());
    response.end(`${value}\n`);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    const { leader } = error.details;
    if (error.code === "RAFT_NOT_LEADER" && MEMBERS.includes(Number(leader))) {
      response.writeHead(307, { Location: `http://${HOST}:${httpPortOf(Number(leader))}/` });
    } else {
      // If the outcome is unknown, the command may still take effect, and a retry could count twice.
      response.writeHead(error.outcome === "none" ? 503 : 500);
    }
    response.end(`${error.message}\n`);
  }
}).listen(httpPortOf(self), HOST, () => console.log(`http://${HOST}:${httpPortOf(self)}/`));
