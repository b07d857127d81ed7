import { type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import {
  button,
  cell,
  exported,
  field,
  find,
  openRow,
  orders,
  seeCount,
  write,
} from "./data-controls.ts";
import { type TestServer, startServer } from "./servers.ts";

const THINGS = "/databases/shop/collections/things";

async function openThings(documents: readonly object[]): Promise<[Page, TestServer]> {
  const server = await startServer();
  await server.call(`POST ${THINGS}/documents`, documents);
  return [await openConsole(`${server.origin}/#/data/shop/things`), server];
}

async function operationsOf(server: TestServer): Promise<string[]> {
  const { operations } = await server.call<{ operations: { name: string }[] }>("GET /operations");
  return operations.map(({ name }) => name).filter((name) => name !== "operations");
}

test("many documents are scrolled through, filtered and sorted, and no cursor stays open", async () => {
  const server = await startServer();
  await (await server.connect("shop")).collection("orders").insertMany(orders(5000));
  const page = await openConsole(`${server.origin}/#/data/shop/orders`);

  await seeCount(page, "5,000 documents");
  await field(page, "Filter").waitFor();
  await checkLook(page, "data-documents");
  await page.getByRole("grid").press("End");
  await cell(page, "customer-05000").waitFor();
  expect(await page.getByRole("row").count()).toBeLessThan(40);
  await page.getByRole("grid").hover();
  await page.mouse.wheel(0, -1_000_000);
  await cell(page, "customer-00001").waitFor();

  await find(page, "{total: {$gt: }}");
  await page
    .getByRole("alert")
    .getByText('Filter: Expected a value but found "}" (column 15).')
    .waitFor();
  await find(page, "“address.city”: ‘Kyoto’, placed: {$lt: ISODate('2026-01-01T02:00:00Z')}");
  await seeCount(page, "3 documents");
  await button(page, "customer").click();
  await page.locator("[aria-sort=ascending]").getByRole("button").click();
  await page.locator("[aria-sort=descending]").waitFor();
  await page.reload();
  await page.getByRole("row").nth(1).getByText("customer-00014").waitFor();

  await button(page, "Copy as TypeScript").click();
  expect(await page.getByRole("dialog").locator("pre").innerText()).toContain(
    'placed: { $lt: new Date("2026-01-01T02:00:00.000Z") }',
  );
  await page.keyboard.press("Escape");
  await expect.poll(() => operationsOf(server)).toEqual([]);
});

test("the tree opens documents and their parts, and the filter completes fields and operators", async () => {
  const server = await startServer();
  await (await server.connect("shop")).collection("orders").insertMany(orders(500));
  const page = await openConsole(`${server.origin}/#/data/shop/orders?view=tree`);
  const tree = page.getByRole("treegrid");

  await seeCount(page, "500 documents");
  await tree.getByText("customer-00002").click();
  await tree.locator("[aria-level='2']").getByText("address:").click();
  await tree.locator("[aria-level='3']").getByText('"Zürich"').waitFor();
  await checkLook(page, "data-tree");
  await tree.press("End");
  await tree.getByText("customer-00500").waitFor();

  const filter = field(page, "Filter");
  // A list that is being renewed stays on the screen, and ignores clicks.
  const list = page.locator(".cm-tooltip-autocomplete:not(.cm-tooltip-autocomplete-disabled)");
  const suggestion = (name: RegExp) => list.getByRole("option", { name });
  // The sample may still be on its way. Each press renews the list.
  await expect
    .poll(async () => {
      await filter.press("Control+Space");
      await list.waitFor();
      return suggestion(/^address\.city/).count();
    })
    .toBe(1);
  await filter.pressSequentially("address.c");
  await suggestion(/^address\.city/).click();
  await filter.pressSequentially("{$n");
  await suggestion(/^\$ne$/).click();
  await filter.pressSequentially('"Kyoto"');
  await filter.press("Enter");
  await seeCount(page, "400 documents");
});

test("Cancel stops a slow query on the server", async () => {
  const [page, server] = await openThings(orders(3000));
  const slow =
    "{$expr: {$lt: [{$reduce: {input: {$range: [0, {$add: ['$_id', 100000]}]}, initialValue: 0, in: {$add: ['$$value', 1]}}}, 0]}}";
  await seeCount(page, "3,000 documents");

  await find(page, slow);
  await expect.poll(() => operationsOf(server)).toContain("find");
  const kill = page.waitForResponse(/\/v1\/operations\/\d+/);
  await button(page, "Cancel").click();

  await page.getByText("The query was canceled.").waitFor();
  expect((await kill).status()).toBe(204);
  await expect.poll(() => operationsOf(server)).toEqual([]);
});

const TYPED =
  '{"_id":{"$oid":"65f1c0ffee0123456789abcd"},"name":"Ada","int":{"$numberInt":"5"},"double":{"$numberDouble":"5.0"},' +
  '"long":{"$numberLong":"9007199254740993"},"small":{"$numberLong":"5"},"price":{"$numberDecimal":"1.50"},' +
  '"born":{"$date":{"$numberLong":"-4861728000000"}},"bytes":{"$binary":{"base64":"AQID","subType":"00"}},"order":{"b":true,"2":null,"1":"x"}}';

test("an edit shows its difference, and keeps the types and the order of all other fields, as the export does", async () => {
  const server = await startServer();
  await fetch(`${server.origin}/v1${THINGS}/documents`, { method: "POST", body: TYPED });
  const page = await openConsole(`${server.origin}/#/data/shop/things`);
  const dialog = page.getByRole("dialog");

  await openRow(page, "Ada");
  await dialog.getByRole("treeitem", { name: /small: Long\("5"\)/ }).waitFor();
  await checkLook(page, "data-document");
  await button(dialog, "Edit").click();
  const editor = field(dialog, "Value");
  await write(editor, (await editor.innerText()).replace("Ada", "Ada Lovelace"));
  await checkLook(page, "data-editor");
  await page.keyboard.press("Escape");
  await button(dialog, "Keep editing").click();
  await button(dialog, "Review changes").click();
  await button(dialog, "Save").waitFor();
  expect(await dialog.locator("del, ins").allInnerTexts()).toEqual([
    'name: "Ada"',
    'name: "Ada Lovelace"',
  ]);
  await button(dialog, "Save").click();
  await cell(page, "Ada Lovelace").waitFor();

  expect(await exported(page, "canonical")).toBe(`${TYPED.replace("Ada", "Ada Lovelace")}\n`);
});

test.each([
  ["a text", "a/b", '"a/b"'],
  ["an object", { day: 1 }, "{day: 1}"],
])(
  "a conflict shows what the other writer has changed, and loses neither change, where the id is %s",
  async (_kind, _id, typedId) => {
    const [page, server] = await openThings([{ _id, name: "Ada", city: "London", born: 1815 }]);
    const dialog = page.getByRole("dialog");
    await openRow(page, "Ada");
    await button(dialog, "Edit").click();
    await write(
      field(dialog, "Value"),
      `{_id: ${typedId}, name: "Ada Lovelace", city: "London", born: 1815}`,
    );
    await button(dialog, "Review changes").click();

    await server.call(`POST ${THINGS}/updateOne`, {
      filter: {},
      update: { $set: { city: "Ockham" } },
    });
    await button(dialog, "Save").click();
    await dialog
      .getByRole("group", { name: "Changes by the other client" })
      .getByText('city: "Ockham"')
      .waitFor();
    await checkLook(page, "data-conflict");
    await button(dialog, "Save").click();
    await cell(page, "Ada Lovelace").waitFor();
    expect(await server.call(`POST ${THINGS}/find`)).toMatchObject({
      items: [{ _id, name: "Ada Lovelace", city: "Ockham", born: 1815 }],
    });

    await openRow(page, "Ada Lovelace");
    await button(dialog, "Delete").click();
    await server.call(`POST ${THINGS}/updateOne`, { filter: {}, update: { $set: { born: 1816 } } });
    await button(dialog, "Delete the document").click();
    await dialog.getByRole("alert").getByText("Nothing was deleted").waitFor();
    await dialog.getByText("1816").waitFor();
    await button(dialog, "Delete the document").click();
    await seeCount(page, "0 documents");
  },
);

test("objects that look like Extended JSON are shown, and an edit does not change their type", async () => {
  const server = await startServer();
  const things = (await server.connect("shop")).collection("things");
  const ada = { _id: "a", name: "Ada", ref: { $oid: "ab".repeat(12) } };
  await things.insertMany([ada, { _id: "b", day: { $date: "1st of May" } }]);
  const page = await openConsole(`${server.origin}/#/data/shop/things`);
  const dialog = page.getByRole("dialog");

  await cell(page, '{ $date: "1st of May" }').waitFor();
  await openRow(page, "Ada");
  await button(dialog, "Edit").click();
  const ref = `{ $literal: { $oid: "${ada.ref.$oid}" } }`;
  await dialog.getByText(ref).waitFor();
  await write(field(dialog, "Value"), `{ _id: "a", name: "Grace", ref: ${ref} }`);
  await button(dialog, "Review changes").click();
  await button(dialog, "Save").click();

  await cell(page, "Grace").waitFor();
  expect(await things.get("a")).toEqual({ ...ada, name: "Grace" });
});

test("an insert whose answer is lost is sent again, and happens once", async () => {
  const [page, server] = await openThings([{ name: "Ada" }]);
  await page.route(
    "**/things/documents",
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );

  await button(page, "Insert").click();
  await write(field(page, "Document"), "{name: 'Grace'}");
  await button(page.getByRole("dialog"), "Insert").click();

  await cell(page, "Grace").waitFor();
  expect(await server.call(`POST ${THINGS}/count`)).toEqual({ count: 2 });
});

test("markup in values and names stays text, and a formula stays text in CSV", async () => {
  const markup = '<img src=x onerror="alert(1)">';
  const name = `${markup}/a?b#c%`;
  const server = await startServer();
  const client = await server.connect("shop");
  await client.collection(name).insert({ _id: "..", [markup]: "<b>bold</b>", sum: "=1+1" });
  const page = await openConsole(`${server.origin}/#/data/shop`);

  await page.getByRole("link", { name }).click();
  await button(page, markup).click();
  await page.locator("[aria-sort=ascending]").waitFor();
  await openRow(page, "<b>bold</b>");
  await page.getByRole("dialog").getByText("Version 1").waitFor();
  expect(await page.locator("img[src], b").count()).toBe(0);
  await page.keyboard.press("Escape");

  expect(await exported(page, "csv")).toBe(
    `_id,"${markup.replaceAll('"', '""')}",sum\r\n..,<b>bold</b>,'=1+1\r\n`,
  );
});

test("huge documents are listed and opened without being drawn whole", async () => {
  const server = await startServer();
  const huge = {
    text: "x".repeat(1_100_000),
    list: Array.from({ length: 10_000 }, (_, at) => at),
  };
  const client = await server.connect("shop");
  await client
    .collection("things")
    .insertMany(["a", "b", "c"].map((_id) => ({ _id, ...huge, last: `end of ${_id}` })));
  const page = await openConsole(`${server.origin}/#/data/shop/things`);

  await openRow(page, "end of c");
  await page.getByRole("treeitem", { name: "[10000 numbers]" }).click();
  await page.getByRole("treeitem", { name: "Show more (9,900 left)" }).click();

  await page.getByRole("treeitem", { name: "Show more (9,800 left)" }).waitFor();
  expect((await page.content()).length).toBeLessThan(300_000);
  await expect.poll(() => operationsOf(server)).toEqual([]);
});
