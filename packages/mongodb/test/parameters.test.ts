import type { DocumentValue } from "@kvs/codec";
import { expect, test } from "vitest";
import { ServerParameters } from "../src/parameters.ts";
import { startGateway } from "./world.ts";

test.each<[string, DocumentValue, unknown]>([
  ["cursorTimeoutMillis", 5.9, 5],
  ["cursorTimeoutMillis", "250", 250],
  ["cursorTimeoutMillis", 2 ** 40, 2 ** 31 - 1],
  ["logLevel", 0, 0],
  ["maxTransactionLockRequestTimeoutMillis", -1, -1],
  ["ttlMonitorEnabled", "false", false],
  ["ttlMonitorEnabled", "0", false],
  ["quiet", true, true],
])("%s takes %j as %j", (name, given, expected) => {
  const parameters = new ServerParameters();

  parameters.set(new Map([[name, given]]));

  expect(parameters.values).toHaveProperty(name, expected);
});

test.each<[string, DocumentValue, string]>([
  ["cursorTimeoutMillis", 0, "at least 1"],
  ["cursorTimeoutMillis", "", "at least 1"],
  ["logLevel", -1, "at least 0"],
  ["quiet", 2, "true or false"],
  ["notablescan", true, "cannot set the parameter"],
])("%s refuses %j, and the others of its command stay unchanged", (name, given, message) => {
  const parameters = new ServerParameters();
  const changes = new Map([
    ["ttlMonitorSleepSecs", 9],
    [name, given],
  ]);

  expect(() => parameters.set(changes)).toThrow(message);
  expect(parameters.values).toEqual(new ServerParameters().values);
});

test("setParameter answers with the former value, and needs a parameter", async () => {
  await using world = await startGateway({
    gateway: { setName: "kvs", parameters: new ServerParameters() },
  });
  const admin = (await world.connect()).db("admin");

  const { was } = await admin.command({ setParameter: 1, cursorTimeoutMillis: 1000 });

  expect(was).toBe(600_000);
  expect(await admin.command({ getParameter: 1, cursorTimeoutMillis: 1 })).toHaveProperty(
    "cursorTimeoutMillis",
    1000,
  );
  await expect(admin.command({ setParameter: 1 })).rejects.toThrow("no option found");
});

test("getParameter gives all parameters on request, and refuses one that it does not know", async () => {
  await using world = await startGateway();
  const admin = (await world.connect()).db("admin");

  const all = await Promise.all(
    ["*", { allParameters: true }].map((getParameter) => admin.command({ getParameter })),
  );

  expect(all).toMatchObject([new ServerParameters().values, new ServerParameters().values]);
  await expect(admin.command({ getParameter: 1, notablescan: 1 })).rejects.toThrow(
    "no option found",
  );
});
