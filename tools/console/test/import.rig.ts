import { type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, cell, exported, field, seeCount } from "./data-controls.ts";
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
  await page.getByText("Imported 3 documents, 1 rejected.").waitFor();
  await page
    .getByRole("list", { name: "Records that were not imported" })
    .getByText("line 4: the record has 6 fields")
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
  await page.getByText("Imported 2,744 documents, 256 already present.").waitFor();

  await choose(page, "events.json", '[{"_id": 7, "note": "corrected"}, {"_id": 3000}]');
  await page.getByText("2 records").waitFor();
  await button(page, "Import").click();
  await page.getByRole("alert").getByText("a different document already has the id 7").waitFor();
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

test("the features of GeoJSON are imported with their times, and exported for maps and spreadsheets", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/data/shop?tab=import`);
  const geometry = { type: "Point", coordinates: [11.5, 48] };
  const properties = { name: "Zoë", zip: "00123", time: 1_772_359_200, tags: "['a']" };
  const features = [{ type: "Feature", geometry, properties }];

  await choose(page, "places.geojson", JSON.stringify({ type: "FeatureCollection", features }));
  await page.getByText("the type “unix” for properties.time").waitFor();
  await page.getByLabel("Type of properties.time").selectOption("unix");
  await page.getByLabel("Type of properties.tags").selectOption("json");
  await page.getByText('ISODate("2026-03-01T10').waitFor();
  await page.getByText("Options", { exact: true }).click();
  await button(page, "Import").click();
  await page.getByText("Imported 1 document.").waitFor();
  await checkLook(page, "data-import-geojson");
  await page.getByRole("link", { name: "Show the documents" }).click();
  await seeCount(page, "1 document");
  await button(page, "Export").click();
  await page.getByRole("dialog").getByLabel("Format").selectOption("csv");
  await page.getByLabel("Byte order mark").check();
  await checkLook(page, "data-export");
  await button(page, "Done").click();

  expect(await exported(page, "spreadsheet")).toMatch(/^\uFEFF_id,.*,Zoë,"=""00123""",/s);
  expect(JSON.parse(await exported(page, "geojson"))).toMatchObject({
    features: [
      { geometry, properties: { time: { $date: "2026-03-01T10:00:00.000Z" }, tags: ["a"] } },
    ],
  });
});

test("a repeated import leaves a capped collection as it is, and a corrected one replaces points", async () => {
  const server = await startServer();
  const db = await server.connect("shop");
  await db.createCollection("log", { capped: true, size: 100_000, max: 2 });
  await db.createCollection("heat", { timeseries: { timeField: "at" } });
  const page = await openConsole(`${server.origin}/#/data/shop?tab=import`);
  const load = async (said: string): Promise<void> => {
    await button(page, "Import").click();
    await page.getByText(said).waitFor();
  };

  await choose(page, "log.csv", "n\n1\n2\n3\n");
  await load("Imported 3 documents.");
  await load("Imported 0 documents, 3 already present.");
  await choose(page, "heat.csv", "at\n01/03/2026\n");
  await page.getByLabel("Type of at").selectOption("mdy");
  await load("Imported 1 document.");
  await page.getByLabel("Type of at").selectOption("dmy");
  await load("a different document already has the id");
  await page.getByLabel("If an _id is taken").selectOption("replace");
  await load("1 replaced");

  expect(await db.collection("log").find().toArray()).toMatchObject([{ n: 2 }, { n: 3 }]);
  expect(await db.collection("heat").find().toArray()).toMatchObject([
    { at: new Date("2026-03-01") },
  ]);
});

test("prices are doubles or decimals, and the preview compares a second file with the collection", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/data/shop/orders?tab=import`);
  const orders = (await server.connect("shop")).collection("orders");

  await choose(page, "may.csv", "zip,price,sum,count\n01234,713.00,19.90,1\n10115,12.50,5,2\n");
  await page.getByLabel("Type of sum").selectOption("decimal");
  await button(page, "Import").click();
  await page.getByText("Imported 2 documents.").waitFor();
  await choose(page, "june.csv", "zip,price,sum,count\n80331,20,7,many\n");
  await page
    .getByRole("list", { name: "Differences from the collection" })
    .getByText('count is a string in line 2 ("many"), but existing documents have a number')
    .waitFor();
  await checkLook(page, "data-import-differences");
  expect(await orders.count()).toBe(2);
  await page.getByText("Options", { exact: true }).click();
  await page.getByLabel("Text for missing values").fill("n/a, many");
  await page.getByText("Differences from the collection").waitFor({ state: "detached" });
  await button(page, "Import").click();
  await page.getByText("Imported 1 document.").waitFor();

  const types = { zip: { $type: "string" }, price: { $type: "double" }, sum: { $type: "decimal" } };
  expect(await orders.count(types as object)).toBe(3);
});

test("a copy of a file, and a file that has lost a row, are refused before anything is stored", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/data/shop/people?tab=import`);
  const people = (await server.connect("shop")).collection("people");
  await choose(page, "small.csv", "who\nAnn\nTest\nBo\n");
  await button(page, "Import").click();
  await page.getByText("Imported 3 documents.").waitFor();

  await choose(page, "small.csv", "who\nAnn\nBo\n");
  await page.getByText("2 records").waitFor();
  await page.getByText("Options", { exact: true }).click();
  await page.getByLabel("If an _id is taken").selectOption("replace");
  await button(page, "Import").click();
  await page.getByRole("alert").getByText("earlier import would be left over").waitFor();
  await checkLook(page, "data-import-left-over");
  await choose(page, "small (1).csv", "who\nAnn\nTest\nBo\n");
  await page.getByText("3 records").waitFor();
  await button(page, "Import").click();
  await page.getByRole("alert").getByText("let new ids begin with small.csv to import").waitFor();
  await page.getByText("Nothing was imported.").waitFor();

  expect(await people.find().toArray()).toMatchObject([
    { who: "Ann" },
    { who: "Test" },
    { who: "Bo" },
  ]);
  await page.getByLabel("Allow a copy").check();
  await button(page, "Import").click();
  await page.getByText("Imported 3 documents.").waitFor();
});

test("the options for ids, time zones and quotes apply, and a CSV export comes back after an edit", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/data/shop/plays?tab=import`);
  const plays = (await server.connect("shop")).collection<object, number>("plays");
  const text =
    'id,at,title,zip,tags[0],tags[1]\n1,2026-07-01 12:00,"Open,80331,a,b\n2,,Plain,10115,,\n';

  await choose(page, "plays.csv", text);
  await page.getByRole("alert").getByText("choose “Quotes: Are ordinary characters”").waitFor();
  await page.getByLabel("Quotes").selectOption("false");
  await page.getByLabel("Time zone").fill("Europe/Berlin");
  await field(page, "Field name of id").fill("_id");
  await page.getByText("use the type “number” for id").waitFor();
  await page.getByLabel("Type of id").selectOption("number");
  await page.getByLabel("Type of at").selectOption("date");
  await page.getByLabel("Type of zip").selectOption("text");
  await button(page, "Import").click();
  await page.getByText("Imported 2 documents.").waitFor();
  await page.getByRole("link", { name: "Show the documents" }).click();
  await seeCount(page, "2 documents");
  const file = await exported(page, "csv");
  await button(page, "Export").click();
  await page.getByRole("dialog").getByLabel("Format").selectOption("csv");
  await button(page.getByRole("dialog"), "Export").click();
  await page.getByText('"zip" needs the type “text” for zip').waitFor();
  await checkLook(page, "data-export-limits");
  await button(page, "Done").click();
  await page.goto(`${server.origin}/#/data/shop/plays?tab=import`);
  await choose(page, "export.csv", file.replace("Open", "Shut"));
  await page.getByText("Options", { exact: true }).click();
  await page.getByLabel("If an _id is taken").selectOption("replace");
  await button(page, "Import").click();
  await page.getByText("Imported 0 documents, 1 already present, 1 replaced.").waitFor();

  const at = new Date("2026-07-01T10:00Z");
  expect(await plays.get(1)).toEqual({
    _id: 1,
    at,
    title: '"Shut',
    zip: "80331",
    tags: ["a", "b"],
  });
});
