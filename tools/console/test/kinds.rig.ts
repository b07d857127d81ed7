import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, field, find, openRow, seeCount, write } from "./data-controls.ts";
import { startServer } from "./servers.ts";

const START_MS = Date.UTC(2026, 2, 1);
const MARKUP = "<b>roof</b>";

test("a capped collection and a time series are created, and a point is imported, edited and deleted", async () => {
  const server = await startServer();
  const db = await server.connect("plant");
  const page = await openConsole(`${server.origin}/#/data/plant`);
  const dialog = page.getByRole("dialog");

  await button(page, "New collection").click();
  await field(dialog, "Collection").fill("log");
  await dialog.getByLabel("Kind").selectOption("Capped");
  await dialog.getByLabel("Maximum size in bytes").fill("102400");
  await dialog.getByLabel("Maximum documents").fill("500");
  await button(dialog, "Create").click();
  await page.getByText("when it exceeds 100 KB or 500 documents").waitFor();
  await page.getByRole("link", { name: "plant" }).click();
  await page.getByRole("row", { name: /log capped/ }).waitFor();
  await button(page, "New collection").click();
  await field(dialog, "Collection").fill("heat");
  await dialog.getByLabel("Kind").selectOption("Time series");
  await field(dialog, "Time field").fill("at");
  await field(dialog, "Series field").fill("room");
  await checkLook(page, "kinds-new");
  await button(dialog, "Create").click();
  await page
    .getByText("Each point stores its time in “at”, and “room” identifies its series")
    .waitFor();

  const heat = db.collection("heat");
  await heat.insertMany(
    ["hall", "roof"].map((room) => ({ _id: 1, at: new Date(START_MS), room, celsius: 5 })),
  );
  await button(page, "Refresh").click();
  await openRow(page, "roof");
  await button(dialog, "Edit").click();
  await write(
    field(dialog, "Value"),
    '{_id: 1, at: ISODate("2026-03-01"), room: "roof", celsius: 6}',
  );
  await button(dialog, "Review changes").click();
  await button(dialog, "Save").click();
  await dialog.waitFor({ state: "detached" });
  await checkLook(page, "kinds-points");
  await openRow(page, "hall");
  await button(dialog, "Delete").click();
  await button(dialog, "Delete the document").click();
  await seeCount(page, "1 document");
  expect(await heat.find().toArray()).toMatchObject([{ room: "roof", celsius: 6 }]);

  await page.getByRole("tab", { name: "Import" }).click();
  const buffer = Buffer.from('{"at":{"$date":"2026-03-02T00:00:00Z"},"room":"hall"}\n');
  for (const outcome of [/mported 1 document/, /already present/]) {
    await page.reload();
    await page
      .locator("input[type=file]")
      .setInputFiles({ name: "heat.jsonl", mimeType: "text/plain", buffer });
    await page.getByRole("button", { name: /^Import/ }).click();
    await page.getByText(outcome).waitFor();
  }
  expect(await heat.count()).toBe(2);
});

test("a chart draws a line for each series, with the values under the cursor", async () => {
  const server = await startServer();
  const db = await server.connect("plant");
  await db.createCollection("heat", { timeseries: { timeField: "at", metaField: "room" } });
  const points = Array.from({ length: 576 }, (_, step) =>
    ["cellar", "hall", MARKUP].map((room, line) => ({
      at: new Date(START_MS + step * 300_000),
      room,
      celsius: Math.round(100 * line * (1 + Math.sin(step / 30))) / 10 - 3,
      step,
    })),
  );
  await db.collection("heat").insertMany(points.flat());
  const page = await openConsole(`${server.origin}/#/data/plant/heat`, {
    context: { timezoneId: "Asia/Kolkata" },
  });
  const chart = page.getByRole("region", { name: "Chart" });
  const legend = (): Promise<string[]> => chart.locator("dt, dd").allTextContents();

  await page.getByRole("tab", { name: "Chart" }).click();
  await page
    .getByText("From 2026-03-01 23:55:00 to 2026-03-02 23:55:00 UTC, in intervals of 5 min")
    .waitFor();
  expect(await chart.locator("dt").allTextContents()).toEqual([MARKUP, "cellar", "hall"]);
  await checkLook(page, "kinds-chart");

  await find(page, '{room: "hall"}', "Draw");
  await page.getByLabel("Field", { exact: true }).selectOption("step");
  await page.getByLabel("Time", { exact: true }).selectOption("All points");
  await expect.poll(legend).toEqual(["hall", "574.5"]);
  const { x, y, width } = (await chart.locator(".u-over").boundingBox())!;
  await page.mouse.move(x + 1, y + 50);
  await expect.poll(legend).toEqual(["hall", "0.5"]);
  await page.mouse.down();
  await page.mouse.move(x + width / 20, y + 50, { steps: 3 });
  await page.mouse.up();
  await page.getByText("in intervals of 30 s").waitFor();

  // The range begins after the first of the two points of its first interval, the steps 2 and 3.
  const time = `${START_MS + 700_000}_${START_MS + 2 * 86_400_000}`;
  await page.goto(`${page.url().replace(/time=[^&]*/, `time=${time}`)}&value=sum`);
  await chart.getByText("Sum of step").waitFor();
  await page.getByRole("slider").press("Home");
  await expect.poll(legend).toEqual(["hall", "5"]);
  await chart.getByText("2026-03-01 00:10:00 UTC").waitFor();
});

test("a geospatial index is created, and the filter finds the nearest places", async () => {
  const server = await startServer();
  const shops = (await server.connect("town")).collection("shops");
  await shops.insertMany(
    Array.from({ length: 100 }, (_, at) => ({ _id: `shop-${at}`, at: [at, 0] })),
  );
  const page = await openConsole(`${server.origin}/#/data/town/shops?tab=indexes`);
  const dialog = page.getByRole("dialog");

  await page.getByRole("button", { name: "Create index" }).first().click();
  await write(field(dialog, "Fields"), '{at: "2dsphere"}');
  await button(dialog, "Create").click();
  await page.getByRole("row", { name: /at_2dsphere/ }).waitFor();
  await page.getByRole("tab", { name: "Documents" }).click();
  await seeCount(page, "100 documents");
  await find(
    page,
    '{at: {$near: {$geometry: {type: "Point", coordinates: [99, 0]}, $maxDistance: 8e6}}}',
  );

  await seeCount(page, "72 documents");
  expect(await page.getByRole("grid").getByText(/shop-/).first().textContent()).toContain(
    "shop-99",
  );
});

test("a year of points is summed up by the server, and the keyboard reads and zooms it", async () => {
  const server = await startServer();
  const db = await server.connect("plant");
  await db.createCollection("heat", { timeseries: { timeField: "at", granularity: "minutes" } });
  for (let from = 0; from < 365 * 288; from += 21_024) {
    const steps = Array.from({ length: 21_024 }, (_, at) => from + at);
    await db.collection("heat").insertMany(
      steps.map((step) => ({
        at: new Date(START_MS + step * 300_000),
        day: Math.floor(step / 288),
      })),
    );
  }
  const page = await openConsole(`${server.origin}/#/data/plant/heat?tab=chart&time=year`, {
    context: { timezoneId: "UTC" },
  });
  const chart = page.getByRole("slider");
  const value = page.getByRole("region", { name: "Chart" }).locator("dd");

  await chart.locator("canvas").waitFor();
  expect(await chart.getAttribute("aria-valuemax")).toBe("364");
  await chart.press("Home");
  await value.getByText("0", { exact: true }).waitFor();
  await chart.press("ArrowRight");
  await value.getByText("1", { exact: true }).waitFor();
  await button(page, "Zoom in").press("Enter");
  await page.getByText(/From 2026-05-31 .* to 2026-11-29 .* intervals of 12 h/).waitFor();
  await button(page, "Later").press("Enter");
  await page.getByText(/From 2026-08-30 .* to 2027-02-28/).waitFor();
  await page.getByRole("tab", { name: "Schema" }).click();
  await page.getByText("Based on the newest 1,000 documents.").waitFor();
});
