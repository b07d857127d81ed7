import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { Double } from "@kvs/codec";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { type GoldenCase, readGoldenCases, readLeftOut } from "../src/mongodb/golden-case.ts";
import { runGoldenCase } from "../src/mongodb/run-case.ts";
import { ServerProcess } from "../src/server-process.ts";

const CASES = readGoldenCases();

test("each of the 347 situations is a case, or is left out for a reason", () => {
  const names = [...CASES.map(({ name }) => name), ...Object.values(readLeftOut()).flat()];

  expect([names.length, new Set(names).size]).toEqual([347, 347]);
});

describe("embedded", () => {
  let database: Database;
  beforeAll(async () => {
    database = await open(":memory:");
  });
  afterAll(() => database.close());

  for (const [number, each] of CASES.entries()) {
    test(each.name, () => runGoldenCase(each, database, `case-${number}.`));
  }

  test.each([
    ["another type", [{ _id: 1, a: new Double(1), b: 2 }]],
    ["another order of members", [{ _id: 1, b: 2, a: 1 }]],
    ["a generated id", [{ _id: { $generated: "objectId #1" }, a: 1, b: 2 }]],
    ["an error", { error: { code: 2 } }],
  ])("a case fails if it expects %s", async (name, expected) => {
    const wrong: GoldenCase = {
      name,
      group: "wrong",
      setup: { things: [{ _id: 1, a: 1, b: 2 }] },
      steps: [{ on: "things", do: "find" }],
      expect: [expected],
    };

    const running = runGoldenCase(wrong, database, name.replaceAll(" ", "-"));

    await expect(running).rejects.toMatchObject({
      actual: { "step 1, find": ["- {_id: 1, a: 1, b: 2}"] },
    });
  });
});

describe("on a server", () => {
  let folder: string;
  let server: ServerProcess;
  let database: Database;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "kvs-conformance-"));
    server = await ServerProcess.start(folder);
    database = await server.connect("cases");
  });
  afterAll(async () => {
    await database.close();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  for (const [number, each] of CASES.entries()) {
    test(each.name, () => runGoldenCase(each, database, `case-${number}.`));
  }
});
