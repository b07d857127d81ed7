/**
 * Definitions that the program of 4e992dc7 migrates, beside the current program. The current one
 * derives other JSON Schemas from some of them.
 */
import { type Database, type DatabaseDefinition, migrate } from "@kvs/protocol";
import { open } from "@kvs/query";
import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type } from "arktype";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as v from "valibot";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { RELEASES, ReleasedProgram, whyAbsent } from "../src/released-program.ts";

interface Program {
  readonly open: typeof open;
  readonly migrate: typeof migrate;
}

const RELEASE = RELEASES.find(({ name }) => name === "4e992dc7")!;
const CURRENT: Program = { open, migrate };
const OWNED = { owner: "$$user.sub" };
const UNCHANGED = { revision: 1, applied: [] };

const FIELDS = {
  owner: z.string().min(1).max(40).trim(),
  address: z.ipv6(),
  body: z.unknown(),
  site: z.url().default(""),
  titles: z.record(z.enum(["en", "de"]), z.string().optional()),
  state: z.enum(["open", "paid"]),
  at: z.date().max(new Date(2e12)),
};
const EVENT = {
  owner: "ada",
  address: "::ffff:127.0.0.1",
  body: undefined,
  titles: {},
  state: "open",
  at: new Date(0),
};
const REORDERED = {
  ...Object.fromEntries(Object.entries(FIELDS).toReversed()),
  state: z.enum(["paid", "open"]),
};

function definitionOf(fields: z.ZodRawShape, read: object = OWNED): DatabaseDefinition {
  const slot = v.object({
    from: v.pipe(v.string(), v.isoTime()),
    name: v.pipe(v.string(), v.minLength(3)),
    note: v.unknown(),
  });
  return {
    collections: {
      events: {
        schema: z.object(fields),
        indexes: [{ key: { at: 1 } }],
        rules: { read, write: OWNED, fixed: ["state"] },
      },
      slots: { schema: toStandardJsonSchema(slot) },
      tags: { schema: type({ name: "string >= 3", note: "unknown", code: /^a/iu }) },
      plain: { schema: { properties: { b: { default: 1 }, a: { enum: [2, 1] } } } },
      bare: { validator: { n: 1 } },
    },
    migrations: [{ name: "first" }],
  };
}

const missingCommit = await whyAbsent(RELEASE);

describe.skipIf(missingCommit !== undefined)(
  missingCommit ?? "beside the program of 4e992dc7",
  () => {
    let program: ReleasedProgram;
    let released: Program;

    beforeAll(async () => {
      program = await ReleasedProgram.unpack(RELEASE);
      released = {
        ...(program.load("packages/protocol/src/index.ts") as Pick<Program, "migrate">),
        ...(program.load("packages/query/wiring/index.ts") as Pick<Program, "open">),
      };
    });

    afterAll(() => program.remove());

    test.each([
      ["unchanged", FIELDS],
      ["reordered", REORDERED],
    ])("the %s definition starts without a write", async (_, fields) => {
      const path = await migratedBy(released);

      await withOpen(CURRENT, path, async (database) => {
        const { version } = await database.stats();
        expect(await migrate(database, definitionOf(fields))).toEqual(UNCHANGED);
        expect((await database.stats()).version).toBe(version);
      });
    });

    test.each([
      ['the field "at"', definitionOf({ ...REORDERED, at: z.date().max(new Date(3e12)) })],
      ["its rules differ", definitionOf(FIELDS, {})],
      ["its rules differ", definitionOf(REORDERED, {})],
    ])("a changed definition is refused with the words: %s", async (words, definition) => {
      const path = await migratedBy(released);

      await expect(start(CURRENT, path, definition)).rejects.toThrow(words);
    });

    test("the next migration stores the corrected schemas, and both definitions start after it", async () => {
      const path = await migratedBy(released);
      const next = { ...definitionOf(FIELDS), migrations: [{ name: "first" }, { name: "second" }] };
      const insert = (database: Database): Promise<unknown> =>
        database.with(definitionOf(FIELDS)).collection("events").insert(EVENT);
      await expect(withOpen(CURRENT, path, insert)).rejects.toThrow("SCHEMA_VIOLATION");

      await start(CURRENT, path, next);

      await withOpen(CURRENT, path, insert);
      for (const definition of [definitionOf(FIELDS), next])
        expect(await start(CURRENT, path, definition)).toEqual({ revision: 2, applied: [] });
    });

    test("the current client migrates a database whose engine is the release's", async () => {
      const path = await newFolder();

      await withOpen(released, path, async (database) => {
        await migrate(database, definitionOf(FIELDS));

        await database.collection("slots").insert({ from: "12:30", name: "Ada" });
        expect(await released.migrate(database, definitionOf(FIELDS))).toEqual(UNCHANGED);
      });
    });
  },
);

async function newFolder(): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), "kvs-definitions-"));
  onTestFinished(() => rm(path, { recursive: true }));
  return path;
}

async function migratedBy(program: Program): Promise<string> {
  const path = await newFolder();
  await start(program, path, definitionOf(FIELDS));
  return path;
}

function start(program: Program, path: string, definition: DatabaseDefinition): Promise<unknown> {
  return withOpen(program, path, (database) => program.migrate(database, definition));
}

async function withOpen<T>(
  program: Program,
  path: string,
  body: (database: Database) => Promise<T>,
): Promise<T> {
  await using database = await program.open(path);
  return await body(database);
}
