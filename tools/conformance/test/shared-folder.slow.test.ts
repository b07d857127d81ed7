/** Each handle visits the owner of one shared folder, so its calls take the local socket as those of another process do. */
import { mkdtemp, realpath, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNodeEnvironment } from "@kvs/node";
import { type Database, ExecutorDatabase } from "@kvs/protocol";
import { identifyFile, openWith } from "@kvs/query/internal";
import { SharedFolder } from "@kvs/sharing";
import { APPLICATION_CASES } from "../src/all-cases.ts";
import { SMALL_STORE, testSubject } from "./test-subject.ts";

let path = "";
let owner: Database;

testSubject({
  offers: ["reopen", "connect"],
  cases: APPLICATION_CASES,
  async start() {
    path = await realpath(await mkdtemp(join(tmpdir(), "kvs-conformance-")));
    owner = await openWith((...given) => SharedFolder.open(...given), path, {
      shared: true,
      ...SMALL_STORE,
    });
  },
  async stop() {
    await owner.close();
    await rm(path, { recursive: true });
  },
  newStore: async (caseNumber) => ({ database: `case-${caseNumber}`, open: visit }),
});

/** A second `open` in this thread would share the owner's store. */
async function visit(database: string): Promise<Database> {
  const environment = createNodeEnvironment();
  const { clock, random } = environment;
  const folder = (await SharedFolder.visit(environment, {
    store: { path },
    identify: () => identifyFile(path),
  }))!;
  const executor = await folder.executor(database);
  return new ExecutorDatabase(database, { clock, random, executor, close: () => folder.close() });
}
