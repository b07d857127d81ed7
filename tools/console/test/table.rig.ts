import { type Locator, type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import {
  button,
  cell,
  exported,
  field,
  find,
  issues,
  openRow,
  orders,
  row,
  seeCount,
  write,
} from "./data-controls.ts";
import { type ServerOptions, startServer } from "./servers.ts";

const THINGS = "/databases/shop/collections/things";
const WITH_HISTORY = { flags: ["--history", "1h"] };

async function openThings(documents: object[], options: ServerOptions & { kind?: object } = {}) {
  const server = await startServer(options);
  await server.call(`PUT ${THINGS}`, options.kind ?? {});
  const db = await server.connect("shop");
  const things = db.collection("things");
  await things.insertMany(documents);
  const url = `${server.origin}/#/data/shop/things`;
  const page = await openConsole(url, { context: { timezoneId: "Asia/Kolkata" } });
  await row(page, "_id").getByRole("checkbox").waitFor();
  const go = (query: Record<string, string>) =>
    page.goto(`${url}?${new URLSearchParams(query).toString()}`);
  return { server, db, things, page, go, dialog: page.getByRole("dialog") };
}

async function edit(page: Page, old: string, text: string): Promise<void> {
  await cell(page, old).dblclick();
  await field(page, "Value").fill(text);
  await page.keyboard.press("Enter");
}

async function press(page: Page, ...keys: string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

function seeAlert(within: Page | Locator, text: string): Promise<void> {
  return within.getByRole("alert").getByText(text).waitFor();
}

function headingsInView(page: Page): Promise<(string | null)[]> {
  return page
    .locator(".virtual-rows")
    .evaluate((box) =>
      [...box.querySelectorAll("th button")]
        .filter((each) => each.getBoundingClientRect().right <= box.getBoundingClientRect().right)
        .map((each) => each.textContent),
    );
}

test("eleven fields fit a laptop, and a phone shows more than the id", async () => {
  const { page, things } = await openThings(issues(200));

  await cell(page, `…${(await things.findOne({}))!._id.slice(-6)}`).waitFor();
  await field(page, "Filter").waitFor();
  await checkLook(page, "table");
  await page.setViewportSize({ width: 390, height: 800 });
  await expect.poll(async () => (await headingsInView(page)).slice(0, 2)).toEqual(["_id", "title"]);
  await page.getByRole("grid").focus();
  await press(page, ...Array.from({ length: 10 }, () => "ArrowRight"));
  await expect.poll(() => headingsInView(page)).toContain("updatedAt");
  await press(page, ...Array.from({ length: 10 }, () => "ArrowLeft"));
  await page.setViewportSize({ width: 1360, height: 800 });
  await expect.poll(() => headingsInView(page)).toHaveLength(11);
});

test("places have coordinates and distances, and vectors are folded", async () => {
  const { page, dialog, things, go } = await openThings(
    ["Bakery", "Books", "Bicycles"].map((name, at) => ({
      _id: `shops/norway/oslo/centre/${at}`,
      name,
      place: { type: "Point", coordinates: [10.75, 59.9 + at / 200] },
      embedding: Array.from({ length: 384 }, (_, index) => Math.sin(index + at)),
    })),
  );
  await things.createIndex({ place: "2dsphere" });

  await go({ filter: 'place: {$near: {$geometry: {type: "Point", coordinates: [10.75, 59.9]}}}' });
  await page
    .getByRole("row", { name: /557 m .* Books 10.75000, 59.90500 \[384 numbers\]$/ })
    .waitFor();
  await checkLook(page, "places");
  await openRow(page, "Books");
  await dialog.getByRole("treeitem", { name: "[384 numbers]", expanded: false }).waitFor();
  await checkLook(page, "document");
  await press(page, "Escape");

  await row(page, "Books").getByRole("checkbox").click();
  await button(page, "Update selected").click();
  await write(field(dialog, "Update"), '[{$set: {name: {$toUpper: "$name"}}}]');
  await button(dialog, "Preview").click();
  await button(dialog, "Update 1 document").click();
  await cell(page, "BOOKS").waitFor();
});

test("cells are edited by keyboard, and keep their types, their order and their odd names", async () => {
  const fields = {
    _id: 1,
    double: 1.5,
    long: 2n ** 60n,
    "a.b": "x",
    $price: 3,
    "": 4,
    ["__proto__"]: 5,
    "<b>": "y",
  };
  const { page, dialog } = await openThings([fields]);

  await page.getByRole("grid").focus();
  for (const text of ["6", "7", "8", "9", "10", "11", "<img src=x>"]) {
    await press(page, "ArrowRight", "Enter");
    await page.keyboard.type(text);
    await press(page, "Enter");
    await dialog.waitFor({ state: "detached" });
  }
  await cell(page, "<img src=x>").waitFor();
  await press(page, "F2", "z", "Escape");
  await dialog.waitFor({ state: "detached" });
  await press(page, "Shift+Enter");
  await dialog.getByText("Version 8").waitFor();
  await press(page, "Escape");

  expect(await page.locator("img[src], b").count()).toBe(0);
  expect(await exported(page, "canonical")).toBe(
    '{"_id":{"$numberInt":"1"},"double":{"$numberDouble":"6.0"},"long":{"$numberLong":"7"},"a.b":"8","$price":{"$numberInt":"9"},' +
      '"":{"$numberInt":"10"},"__proto__":{"$numberInt":"11"},"<b>":"<img src=x>"}\n',
  );
});

test("a cell shows a wrong type, a broken schema and another writer's change, and keeps what was typed", async () => {
  const validator = { $jsonSchema: { properties: { number: { minimum: 0 } } } };
  const { page, dialog, things } = await openThings(issues(30), { kind: { validator } });

  await edit(page, "1003", "-2.5");
  await seeAlert(dialog, "A value of type int must be a whole number");
  await dialog.getByLabel("Type").selectOption("double");
  await button(dialog, "Save").click();
  await seeAlert(dialog, "SCHEMA_VIOLATION");
  await field(dialog, "Value").fill("2.5");
  await things.updateOne({ number: 1003 }, { $set: { number: 7777, state: "theirs" } });
  await press(page, "Enter");
  await seeAlert(dialog, "changed this field to 7777");
  await press(page, "Enter");
  await checkLook(page, "cell-conflict");
  expect(await things.count({ number: 7777 })).toBe(1);
  await button(dialog, "Overwrite").click();
  await cell(page, "2.5").waitFor();

  await cell(page, "theirs").dblclick();
  await checkLook(page, "cell");
  await button(dialog, "Remove the field").click();
  await expect.poll(() => things.count({ number: 2.5, state: { $exists: false } })).toBe(1);
});

test("an edit loses nothing that a projection or a shortened row hides", async () => {
  const ada = { _id: 1, name: "Ada", list: [1, 2], other: 2, text: "x".repeat(40_000) };
  const { page, dialog, things, go } = await openThings([ada]);

  await cell(page, "x".repeat(120)).dblclick();
  expect(await field(dialog, "Value").inputValue()).toBe(ada.text);
  await go({ projection: "name: 1, list: {$slice: 1}" });
  await cell(page, "[1]").click();
  await dialog.getByText("Version 1").waitFor();
  await press(page, "Escape");
  await edit(page, "Ada", "Grace");
  await cell(page, "Grace").waitFor();
  expect(await things.findOne({})).toEqual({ ...ada, name: "Grace" });

  await go({ projection: "_id: '$other', name: 1" });
  await cell(page, "2").click();
  await dialog.getByText("include its _id in the projection").waitFor();
  expect(await page.locator("[type=checkbox], [aria-readonly=false]").count()).toBe(0);
});

test("a reader is offered no writes", async () => {
  const server = await startServer({ hasLogin: true });
  const as = { user: "ada", password: "another long password" };
  await server.call(`POST ${THINGS}/documents`, { name: "Grace" });
  await server.call("PUT /users/ada", { password: as.password, roles: ["read@shop"] });
  const page = await openConsole(`${server.origin}/#/data/shop/things`, { as });

  await page.getByText("read-only").waitFor();
  await cell(page, "Grace").click();
  await page.getByRole("dialog").getByText("Version 1").waitFor();

  expect(await page.locator("button", { hasText: /Edit|Delete|Update|Insert/ }).count()).toBe(0);
});

test("a selection stays with its documents, and only they are exported and deleted", async () => {
  const { page, dialog, things } = await openThings(orders(30));

  await row(page, "customer-00002").getByRole("checkbox").click();
  await press(page, "ArrowDown", "ArrowDown", "ArrowDown", "Shift+Space", "ArrowUp", "Space");
  await seeCount(page, "3 selected");
  await things.deleteOne({ _id: 1 });
  await button(page, "Refresh").click();
  await seeCount(page, "29 documents");
  await checkLook(page, "selection");
  expect((await exported(page, "csv")).match(/^\d+/gm)).toEqual(["2", "3", "5"]);
  await button(page, "Delete selected").click();
  await button(dialog, "Delete 3 documents").click();

  await seeCount(page, "26 documents");
  expect(await things.distinct("_id", { _id: { $lt: 7 } })).toEqual([4, 6]);
  await page.getByRole("grid").press("Control+a");
  await seeCount(page, "26 selected");
});

test("an update by a filter is previewed, and happens once although its answer is lost", async () => {
  const { page, dialog, things } = await openThings(orders(300));
  await page.route("**/updateMany", (route) => route.fetch().then(() => route.abort()), {
    times: 1,
  });

  await find(page, "tags: 'gift'");
  await button(page, "Update matches").click();
  await write(field(dialog, "Update"), "{state: 'lost'}");
  await button(dialog, "Preview").click();
  await dialog.getByRole("alert").waitFor();
  await write(field(dialog, "Update"), "{$set: {'tags.$': 'present'}, $inc: {edits: 1}}");
  await button(dialog, "Preview").click();
  await dialog.getByRole("group", { name: "Document 5" }).getByText('tags.0: "present"').waitFor();
  await checkLook(page, "update");
  expect(await things.count({ edits: 1 })).toBe(0);
  await button(dialog, "Update 75 documents").click();

  await seeCount(page, "Updated 75 documents.");
  expect(await things.count({ edits: 1 })).toBe(75);
});

test("a delete asks again if its count has grown, and wants the name of a whole collection", async () => {
  const { page, dialog, things, go } = await openThings(orders(300));

  await find(page, "state: 'new'");
  await button(page, "Delete matches").click();
  await dialog.getByText("and 97 more").waitFor();
  await checkLook(page, "delete");
  // Cancel during the second count must stop the delete that would follow it.
  await page.route("**/count", () => button(dialog, "Cancel").click(), { times: 1 });
  const givenUp = page.waitForEvent("requestfailed", (request) => request.url().endsWith("/count"));
  await button(dialog, "Delete 100 documents").click();
  await givenUp;
  await button(page, "Delete matches").click();
  await dialog.getByText("and 97 more").waitFor();
  await things.insert({ state: "new" });
  await button(dialog, "Delete 100 documents").click();
  await seeAlert(dialog, "has grown from 100 to 101");
  await button(dialog, "Delete 101 documents").click();
  await seeCount(page, "Deleted 101 documents.");

  await go({});
  await button(page, "Delete all").click();
  expect(await button(dialog, "Delete 200 documents").isDisabled()).toBe(true);
  await field(dialog, "Type things to confirm").fill("things");
  await press(page, "Enter");
  await seeCount(page, "0 documents");
});

test("changed and deleted documents are found in the past, and put back whole", async () => {
  const { page, dialog, things, go } = await openThings(orders(30), WITH_HISTORY);
  const secondMs = Math.ceil(Date.now() / 1000) * 1000;
  await expect.poll(() => Date.now()).toBeGreaterThan(secondMs + 100);
  await things.updateMany({ _id: { $in: [2, 3] } }, { $set: { state: "lost" } });
  await things.deleteMany({ _id: { $in: [5, 6] } });

  await button(page, "Past").click();
  const inKolkata = new Date(secondMs + 5.5 * 3_600_000).toISOString().slice(0, 19);
  await page.getByLabel("As of").fill(inKolkata.replace(/:00$/, ""));
  await press(page, "Enter");
  await row(page, "customer-00005").getByText("deleted").waitFor();
  await row(page, "customer-00002").getByText("changed").waitFor();
  await checkLook(page, "past");
  expect(await exported(page, "csv")).toContain("customer-00005");
  await cell(page, "customer-00002").click();
  await dialog.getByText('state: "lost"').waitFor();
  await checkLook(page, "past-document");
  await things.updateOne({ _id: 2 }, { $set: { state: "found" } });
  await button(dialog, "Put back").click();
  await seeAlert(dialog, "Nothing was put back");
  await dialog.getByText('state: "found"').waitFor();
  await button(dialog, "Put back").click();
  await row(page, "customer-00002").getByText("same").waitFor();

  await go({ at: new Date(secondMs).toISOString(), projection: "customer: 1" });
  await button(page, "state").waitFor({ state: "detached" });
  await page.getByLabel("Select the loaded rows").click();
  await button(page, "Put back selected").click();
  await dialog.getByText("inserts 2 documents and replaces 1").waitFor();
  await checkLook(page, "put-back");
  await things.insert({ _id: 6, customer: "another" });
  await button(dialog, "Put back 3 documents").click();
  await seeAlert(dialog, "Stopped after 2 of 3 documents");
  await button(dialog, "Put back").click();
  await seeCount(page, "Put back 1 document.");
  expect(await things.find().toArray()).toEqual(orders(30));
  await button(page, "Back to the present").click();
  await button(page, "Insert").waitFor();
});

test("Shift-click selects rows that were never loaded, and all matches of a dropped collection are put back", async () => {
  const { page, dialog, db, things, go } = await openThings(orders(1200), WITH_HISTORY);
  const { version } = await db.stats();
  const grid = page.getByRole("grid");
  await seeCount(page, "1,200 documents");

  await page.getByLabel("Select row 1", { exact: true }).click();
  await grid.press("End");
  await page.getByLabel("Select row 1200").click({ modifiers: ["Shift"] });
  await seeAlert(page, "at most 1,000 rows");
  await find(page, "{_id: {$lte: 900}}");
  await seeCount(page, "900 documents");
  await page.getByLabel("Select row 1", { exact: true }).click();
  await grid.press("End");
  await page.getByLabel("Select row 900").click({ modifiers: ["Shift"] });
  await seeCount(page, "900 selected");
  await button(page, "Update selected").click();
  await write(field(dialog, "Update"), '$set: {state: "lost"}');
  await button(dialog, "Preview").click();
  await button(dialog, "Update 900 documents").click();
  await seeCount(page, "Updated 900 documents.");

  await go({ at: String(version), filter: "{_id: {$gt: 100}}" });
  await button(page, "Put back matches").click();
  await dialog.getByText("inserts 0 documents and replaces 800").waitFor();
  await things.updateOne({ _id: 150 }, { $set: { state: "found" } });
  await button(dialog, "Put back 800 documents").click();
  await seeAlert(dialog, "Stopped after 199 of 800 documents");
  expect(await things.count({ state: "found" })).toBe(1);
  await button(dialog, "Put back 601 documents").click();
  await seeCount(page, "Put back 601 documents.");
  expect(await things.count({ state: "lost" })).toBe(100);

  await page.getByRole("link", { name: "shop" }).click();
  await button(page, "Drop things").click();
  await dialog.getByText("Until then, Past lists the collection").waitFor();
  await dialog.getByRole("textbox").fill("things");
  await checkLook(page, "past-drop");
  await button(dialog, "Drop").click();
  await page.getByText("This database has no collections").waitFor();
  await page.goto(`${page.url()}?at=${version}`);
  await page.getByRole("link", { name: "things" }).waitFor();
  await checkLook(page, "past-collections");
  await page.getByRole("link", { name: "things" }).click();
  await button(page, "Put back all").click();
  await button(dialog, "Put back 1,200 documents").click();
  await seeCount(page, "Put back 1,200 documents.");
  expect(await things.find().toArray()).toEqual(orders(1200));
});

test("the past says when history is off, and when it is too short", async () => {
  const { page, server } = await openThings(orders(3));

  await button(page, "Past").click();
  await page.getByText("History is turned off").waitFor();
  await checkLook(page, "past-off");
  await server.process.stop();
  await server.restart(["--history", "7d"]);
  await page.reload();
  await button(page, "Past").click();
  await button(page, "1 day ago").click();

  await seeAlert(page, "does not go back that far");
  await checkLook(page, "past-short");
});

test("a document of a dropped collection is put back, also with an object that looks like an ObjectId", async () => {
  const documents = [
    { _id: { day: 1 }, name: "Ada", $price: 1 },
    { name: "Odd", ref: { $oid: "ab".repeat(12) } },
  ];
  const { page, dialog, db, things, go } = await openThings(documents, WITH_HISTORY);
  const { version } = await db.stats();
  await things.drop();

  await go({ at: String(version) });
  await page.reload();
  await openRow(page, "Ada");
  await button(dialog, "Put back").click();
  await openRow(page, "Odd");
  await button(dialog, "Put back").click();

  await expect.poll(() => things.find({ sort: { name: 1 } }).toArray()).toMatchObject(documents);
});

test("of two points with one id and one time, only the chosen one is edited, updated, deleted and put back", async () => {
  const points = ["hall", "roof"].map((room, at) => ({
    _id: 1,
    at: new Date(0),
    room,
    heat: 5 + at,
  }));
  const kind = { timeseries: { timeField: "at", metaField: "room" } };
  const { page, dialog, db, things, go } = await openThings(points, { ...WITH_HISTORY, kind });
  const { version } = await db.stats();

  await edit(page, "6", "7");
  await row(page, "7").getByRole("checkbox").click();
  await button(page, "Update selected").click();
  await write(field(dialog, "Update"), "$inc: {heat: 1}");
  await button(dialog, "Preview").click();
  await button(dialog, "Update 1 document").click();
  await row(page, "8").getByRole("checkbox").click();
  await button(page, "Delete selected").click();
  await button(dialog, "Delete 1 document").click();
  await seeCount(page, "Deleted 1 document.");
  await go({ at: String(version) });
  await openRow(page, "deleted");
  await button(dialog, "Put back").click();

  await seeCount(page, "Put back 1 document.");
  expect(await things.find({ sort: { room: 1 } }).toArray()).toEqual(points);
});
