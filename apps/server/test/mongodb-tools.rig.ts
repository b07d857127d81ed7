import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { connect } from "@kvs/client";
import { expect, onTestFinished, test } from "vitest";
import { findProgram } from "../../../tools/toolchain/rigs.config.ts";
import { ServerProcess, freePorts } from "../src/testing/server-process.ts";

const [MONGODUMP, MONGORESTORE] = [findProgram("mongodump"), findProgram("mongorestore")];
const run = promisify(execFile);

test("mongorestore restores the documents and indexes that mongodump took from the gateway", async () => {
  const folder = mkdtempSync(join(tmpdir(), "kvs-tools-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const [port] = await freePorts(1);
  const flags = ["--mongodb-port", String(port)];
  const server = await ServerProcess.start({ dataDir: join(folder, "data"), flags });
  onTestFinished(async () => void (await server.stop("SIGKILL")));
  const open = (name: string) => connect(`kvs://127.0.0.1:${server.port}/${name}`);
  await using shop = await open("shop");
  const items = Array.from({ length: 500 }, (_, n) => ({ _id: `item ${n}`, n, at: new Date(n) }));
  await shop.collection("items").insertMany(items);
  await shop.collection("items").createIndex({ n: 1 }, { unique: true });
  const place = [`--uri=mongodb://127.0.0.1:${port}/`, `--archive=${join(folder, "archive")}`];

  await run(MONGODUMP, [...place, "--db=shop"]);
  await run(MONGORESTORE, [...place, "--nsFrom=shop.*", "--nsTo=copy.*"]);

  await using copy = await open("copy");
  const restored = copy.collection("items");
  expect(await restored.find({ sort: { n: 1 } }).toArray()).toEqual(items);
  await expect(restored.insert({ n: 1 })).rejects.toMatchObject({ code: "DUPLICATE_KEY" });
});
