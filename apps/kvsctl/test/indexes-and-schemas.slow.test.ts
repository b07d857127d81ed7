import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

const { folder, run, lines, values } = servedKvsctl();

test("indexes are created, listed and dropped", async () => {
  await lines("insert", "indexed", '{"a":1}');

  expect(
    await values("index", "create", "indexed", '{"a":-1,"7":1}', "--unique", "--json"),
  ).toEqual([{ name: "a_-1_7_1" }]);
  await lines(
    "index",
    "create",
    "indexed",
    "at",
    "--name",
    "old",
    "--expire-after",
    "60",
    "--filter",
    '{"a":2}',
  );

  expect((await values("index", "list", "indexed", "--json")).slice(1)).toMatchObject([
    { name: "a_-1_7_1", unique: true, state: "ready" },
    { name: "old", key: { at: 1 }, expireAfterSeconds: 60, partialFilter: { a: 2 } },
  ]);
  expect(await lines("index", "delete", "indexed", "old")).toEqual(["dropped index old"]);
  expect((await lines("index", "list", "indexed")).join("\n")).toMatch(/a_-1_7_1.*unique.*ready/u);
  expect(await run("index", "delete", "indexed", "old")).toMatchObject({ exitCode: 1 });
});

test("the lists of collections and indexes show their sizes", async () => {
  await lines("index", "create", "sized", "text");
  await lines("insert", "sized", JSON.stringify({ text: "x".repeat(500) }));
  const aboutText = expect.toSatisfy((bytes: number) => bytes > 500 && bytes < 600) as number;

  expect(await values("collection", "list", "--json")).toContainEqual(
    expect.objectContaining({
      name: "sized",
      sizes: {
        documentCount: 1,
        documentBytes: aboutText,
        indexBytes: { _id_: expect.any(Number) as number, text_1: aboutText },
      },
    }),
  );
  expect((await values("index", "list", "sized", "--json"))[1]).toMatchObject({ bytes: aboutText });
  expect((await lines("index", "list", "sized")).join("\n")).toMatch(/text_1.*ready.*5\d\d B/u);
});

test("--options gives an index the options that have no flag", async () => {
  const create = ["index", "create", "texts", '{"title":"text"}', "--options"];

  await lines(...create, '{"weights":{"title":10},"name":"a"}', "--name", "b");

  expect((await values("index", "list", "texts", "--json"))[1]).toMatchObject({
    name: "b",
    weights: { title: 10 },
  });
  expect((await run(...create, '{"wieghts":{}}')).stderr).toContain("wieghts");
});

test("a wildcard index is created with its projection", async () => {
  await lines("index", "create", "open", "$**", "--options", '{"wildcardProjection":{"body":0}}');

  expect((await values("index", "list", "open", "--json"))[1]).toMatchObject({
    name: "$**_1",
    wildcardProjection: { body: 0 },
  });
});

test("a schema is checked, set, printed and dropped", async () => {
  await lines("insert", "shaped", '{"_id":"a"}');
  const schema = {
    $defs: { text: { type: "string" } },
    properties: { name: { $ref: "#/$defs/text" } },
    required: ["name"],
  };
  writeFileSync(join(folder, "shape.json"), JSON.stringify({ $jsonSchema: schema }));

  expect(await run("schema", "check", "shaped", "shape.json")).toMatchObject({
    exitCode: 1,
    stdout:
      '"a": name is missing, and must be present (required)\ndocuments that violate the schema: 1 of 1\n',
  });
  expect(
    await values(
      "schema",
      "set",
      "shaped",
      JSON.stringify(schema),
      "--level",
      "moderate",
      "--json",
    ),
  ).toMatchObject([{ invalidCount: 1, violations: [{ id: "a", rule: "required" }] }]);

  expect((await run("insert", "shaped", '{"name":1}')).stderr).toContain(
    "name is 1, and must be of type string",
  );
  expect(await values("schema", "show", "shaped")).toEqual([
    { schema, validationLevel: "moderate", validationAction: "error" },
  ]);
  await lines("schema", "delete", "shaped");
  expect(await run("schema", "show", "shaped")).toMatchObject({ exitCode: 1, stdout: "" });
});
