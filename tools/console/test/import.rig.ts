import { type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, cell, field, seeCount } from "./data-controls.ts";
import { startServer } from "./servers.ts";

/** As a German Excel saves it. */
const PEOPLE = [
  "\uFEFFname;born;height;zip;address.city",
  "Ada;10.12.1815;1,65;01234;London",
  '"Hopper; Grace";09.12.1906;1,68;10001;New York',
  "Broken;1;2;3;4;5",
  "Zoë;31.01.1990;1,8;80331;München",
  "",
].join("\r\n");

async function choose(page: Page, name: string, content: string | Buffer): Promise<void> {
  await page
    .getByLabel("File", { exact: true })
    .setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(content) });
}

test("a new user imports a CSV file into an empty server, and finds its documents", async () => {
  const server = await startServer();
  const page = await openConsole(server.origin);

  await page.getByRole("link", { name: "Import a file" }).click();
  await page.getByText("Drop a file here").waitFor();
  await checkLook(page, "data-import-empty");
  await choose(page, "people.csv", PEOPLE);
  await page.getByRole("list", { name: "Hints" }).getByText("the type “dmy” for born").waitFor();
  await page.getByLabel("Type of born").selectOption("dmy");
  await page.getByText('ISODate("1815-12-10').waitFor();
  await button(page, "Import").click();
  await page.getByText("Imported 3 documents, 1 bad.").waitFor();
  await page
    .getByRole("list", { name: "Records that were not imported" })
    .getByText("line 4: it has 6 fields")
    .waitFor();
  await checkLook(page, "data-import");
  await page.getByRole("link", { name: "Show the documents" }).click();

  await seeCount(page, "3 documents");
  await cell(page, "Hopper; Grace").waitFor();
  const client = await server.connect();
  expect(await client.collection("people").findOne({ name: "Ada" })).toEqual({
    _id: "people.csv:000000001",
    name: "Ada",
    born: new Date("1815-12-10"),
    height: 1.65,
    zip: "01234",
    address: { city: "London" },
  });
});

test("a dropped file goes in batches, a lost answer stores nothing twice, and a corrected file replaces", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/data/shop/events?tab=import`);
  const lines = Array.from({ length: 3000 }, (_, at) =>
    JSON.stringify({ _id: at, note: "é".repeat(100) }),
  ).join("\n");
  await page.route(
    "**/events/documents",
    async (route) => {
      await route.fetch();
      await route.abort();
    },
    { times: 1 },
  );

  const dataTransfer = await page.evaluateHandle((text) => {
    const transfer = new DataTransfer();
    transfer.items.add(new File([text], "events.ndjson"));
    return transfer;
  }, lines);
  // The page listens from the frame after it is drawn.
  await expect
    .poll(async () => {
      await page.getByRole("tabpanel").dispatchEvent("drop", { dataTransfer });
      return page.getByText("events.ndjson", { exact: true }).count();
    })
    .toBe(1);
  await button(page, "Import").click();
  await page.getByText("Imported 2,744 documents, 256 there already.").waitFor();

  await choose(page, "events.json", '[{"_id": 7, "note": "corrected"}, {"_id": 3000}]');
  await page.getByText("2 records").waitFor();
  await button(page, "Import").click();
  await page.getByRole("alert").getByText("there is another document with its id, 7").waitFor();
  await page.getByLabel("If an _id is taken").selectOption("replace");
  await button(page, "Import").click();
  await page.getByText("Imported 1 document, 1 replaced.").waitFor();

  const events = (await server.connect("shop")).collection<object, number>("events");
  expect(await events.count()).toBe(3001);
  expect(await events.get(7)).toEqual({ _id: 7, note: "corrected" });
});

test("a file that can be read in two ways, or not at all, names the cause and the option", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/data/shop?tab=import`);

  await choose(page, "sheet.xlsx", "PK");
  await page.getByRole("alert").getByText("save its sheet as CSV").waitFor();
  await choose(page, "prices.csv", Buffer.from("name;price\nCafé;1.234\nTea;2.345\n", "latin1"));
  await page
    .getByRole("alert")
    .getByText("choose the decimal mark “.” or the decimal mark “,”")
    .waitFor();
  await page.getByLabel("Decimal mark").selectOption(",");
  await page.getByText("choose the encoding windows-1252").waitFor();
  await page.getByLabel("Encoding").selectOption("windows-1252");
  await field(page, "Field name of price").fill("cents");
  await button(page, "Import").click();

  await page.getByText("Imported 2 documents.").waitFor();
  const prices = (await server.connect("shop")).collection("prices");
  expect(await prices.findOne({ name: "Café" })).toMatchObject({ cents: 1234 });
});
