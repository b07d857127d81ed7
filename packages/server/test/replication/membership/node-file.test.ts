import { MemoryDisk, noTestHooks } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { NodeFile } from "../../../src/replication/membership/node-file.ts";

test("a node whose file was removed before it got the store's lock does not start", async () => {
  const environment = { ...createNodeEnvironment(), disk: new MemoryDisk() };
  const identity = { clusterId: 1, nodeId: 1, isWitness: false };
  const members = [{ id: 1, name: "n1", address: "n1:5000" }];
  await (await NodeFile.open(environment, "data")).found(identity, members, false);
  const file = await NodeFile.open(environment, "data");
  expect(await file.otherStates()).toEqual([]);

  await environment.disk.unlink("data/node.json");

  await expect(file.otherStates()).rejects.toMatchObject({ code: "DISK_LOCKED" });
});

test("the format stays at the higher of two raises that overlap", async () => {
  const hooks = { ...noTestHooks, furtherFormats: 1 };
  const environment = { ...createNodeEnvironment(), disk: new MemoryDisk(), hooks };
  const file = await NodeFile.open(environment, "data");
  await file.becomeReadReplica();

  await Promise.all([file.raiseFormat(26), file.raiseFormat(25)]);

  expect(file.format).toBe(26);
  expect((await NodeFile.open(environment, "data")).format).toBe(26);
});
