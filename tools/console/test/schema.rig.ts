import { defineDatabase, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, field, orders, seeCount, write } from "./data-controls.ts";
import { startServer } from "./servers.ts";

const MARKUP = "<img src=x>";

test("a user finds a stray type, and drafts, checks, saves and removes a schema", async () => {
  const server = await startServer();
  const collection = (await server.connect("shop")).collection("orders");
  await collection.insertMany([
    ...orders(399),
    { ...orders(1)[0], _id: MARKUP, total: "12", [MARKUP]: MARKUP },
  ]);
  const page = await openConsole(`${server.origin}/#/data/shop/orders?tab=schema`);

  await page.getByText("Based on the collection's 400 documents.").waitFor();
  await page.getByRole("row", { name: MARKUP }).getByText("missing >99%").waitFor();
  await page
    .getByRole("row", { name: "total" })
    .getByRole("link", { name: "string <1%" })
    .press("Enter");
  await seeCount(page, "1 document");
  await page.goBack();
  await button(page, "Draft from the fields").press("Enter");
  await button(page, "Check documents").press("Enter");
  await page.getByText("found 0 invalid documents among 400").waitFor();
  expect(await collection.schema()).toBeUndefined();

  await write(field(page, "Schema"), '{requierd: ["total"]}');
  await button(page, "Save schema").click();
  await page.getByRole("alert").getByText("requierd").waitFor();
  await write(
    field(page, "Schema"),
    '{required: ["total"], properties: {total: {bsonType: "number", minimum: 0}}}',
  );
  await button(page, "Check documents").click();
  await page.getByRole("link", { name: MARKUP }).click();
  await seeCount(page, "1 document");
  await page.goBack();
  await page.getByLabel("Applies to").selectOption("moderate");
  await button(page, "Save schema").click();
  await page.getByText("This schema is in force").waitFor();
  await page
    .getByRole("list", { name: "Invalid documents" })
    .getByRole("link", { name: MARKUP })
    .waitFor();
  expect(await collection.schema()).toMatchObject({ validationLevel: "moderate" });
  await expect(collection.insert({ total: -1 })).rejects.toThrow("SCHEMA_VIOLATION");
  await checkLook(page, "schema");

  const schema = {
    $schema: "https://json-schema.org/draft/2020-12/schema",
    $defs: { day: { bsonType: "date", minimum: new Date(0) } },
    properties: { placed: { $ref: "#/$defs/day" }, n: { maximum: 2n ** 60n + 1n } },
  };
  await collection.setSchema(schema);
  await button(page, "Save schema").click();
  await page.getByRole("alert").getByText("someone else has changed the schema").waitFor();
  await button(page, "Discard mine").click();
  await page.getByLabel("An invalid write").selectOption("warn");
  await button(page, "Save schema").click();
  await page.getByText("This schema is in force").waitFor();
  expect(await collection.schema()).toEqual({
    schema,
    validationLevel: "strict",
    validationAction: "warn",
  });

  await button(page, "Remove schema").click();
  await button(page, "Remove").click();
  await page.getByText("This collection has no schema.").waitFor();
  expect(await collection.schema()).toBeUndefined();
});

test("a reader sees a declared schema and its validator, beside a bounded sample", async () => {
  const server = await startServer({ hasLogin: true });
  const db = await server.connect("shop");
  const reader = { user: "rita", password: "another long password" };
  await server.call("PUT /users/rita", { password: reader.password, roles: ["read"] });
  await db.collection("orders").insertMany(orders(1500));
  const schema = {
    type: "object",
    required: ["customer"],
    properties: { state: { enum: ["new", "paid", "shipped"] } },
  };
  const collections = { orders: { schema, validator: { total: { $gte: 0 } } } };
  await migrate(db, defineDatabase({ collections, migrations: [{ name: "first" }] }));

  const page = await openConsole(`${server.origin}/#/data/shop/orders?tab=schema`, { as: reader });

  await page.getByText("Based on a random sample of 1,000 documents.").waitFor();
  await page.getByText("Revision 1 of your application's definition").waitFor();
  expect(await page.getByLabel("Declared schema").innerText()).toContain('required: ["customer"]');
  expect(await page.getByLabel("Validator").innerText()).toContain("$gte: 0");
  expect(await page.getByRole("button", { name: /Save|Remove/ }).count()).toBe(0);
  await button(page, "Check documents").click();
  await page.getByText("found 0 invalid documents among 1,500").waitFor();
  await checkLook(page, "schema-declared");
});
