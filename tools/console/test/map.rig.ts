import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, find, seeCount } from "./data-controls.ts";
import { startServer } from "./servers.ts";

const point = (...coordinates: number[]) => ({ type: "Point", coordinates });
const PLACES = {
  Munich: point(11.58, 48.14),
  Augsburg: point(10.9, 48.37),
  Berlin: point(13.4, 52.52),
  London: point(-0.13, 51.51),
  Rome: point(12.5, 41.9),
  "<b>Paris</b>": point(2.35, 48.86),
  "Danube tour": {
    type: "LineString",
    coordinates: [
      [16.4, 48.2],
      [19, 47.5],
      [20.5, 44.8],
    ],
  },
  "Delivery area": {
    type: "Polygon",
    coordinates: [
      [
        [0, 44],
        [4, 44],
        [5, 46],
        [1, 47],
        [0, 44],
      ],
    ],
  },
  Online: null,
};

test("the map draws what the filter finds, with distances, and a place leads to its document", async () => {
  const server = await startServer();
  const shops = (await server.connect("town")).collection("shops");
  await shops.insertMany(
    Object.entries(PLACES).map(([name, place]) => ({ name, place, owner: `owner of ${name}` })),
  );
  const page = await openConsole(`${server.origin}/#/data/town/shops`);
  const list = page.getByRole("list", { name: "Places" }).getByRole("button");
  const dots = page.locator(".map-places circle");
  const hasOutlines = () =>
    page.evaluate(() =>
      performance.getEntriesByType("resource").some(({ name }) => name.includes("outlines")),
    );
  await seeCount(page, "9 documents");
  expect(await hasOutlines()).toBe(false);

  await page.getByRole("tab", { name: "Map" }).click();
  await seeCount(page, "8 places, and 1 document without a valid location");
  await page.locator(".map-land").waitFor();
  expect(await hasOutlines()).toBe(true);
  await shops.createIndex({ place: "2dsphere" });
  await find(
    page,
    `{name: {$ne: "Munich"}, place: {$near: {$geometry: ${JSON.stringify(point(11.5, 48.1))}}}}`,
  );
  await seeCount(page, "7 places");
  await expect.poll(() => dots.count()).toBe(7);
  expect(await list.first().textContent()).toBe("Augsburg 53.7 km");
  await page.locator(".map-land").waitFor();
  await checkLook(page, "map");

  await dots.first().click();
  await page.getByRole("dialog").getByText("owner of Augsburg").waitFor();
  await page.keyboard.press("Escape");
  await list.filter({ hasText: "<b>Paris</b>" }).press("Enter");
  await button(page.getByRole("dialog"), "Delete").click();
  await button(page, "Delete the document").click();
  await seeCount(page, "6 places");

  const map = page.getByRole("application", { name: "Map" });
  for (let step = 0; step < 7; step++) await map.press("+");
  await page.getByText("Zoom out to see countries").waitFor();
  await map.press("Home");
  await page.getByText("Made with Natural Earth").waitFor();
  const leftOf = async (): Promise<number> => Number(await dots.first().getAttribute("cx"));
  const before = await leftOf();
  await map.press("ArrowLeft");
  await expect.poll(leftOf).toBeCloseTo(before + 80);
});

test("points in a plane get no countries, and a long result is cut", async () => {
  const server = await startServer();
  const pieces = (await server.connect("game")).collection("pieces");
  await pieces.insertMany(
    Array.from({ length: 2500 }, (_, n) => ({
      _id: n,
      at: [20 * (n % 50), 20 * Math.floor(n / 50)],
    })),
  );
  const page = await openConsole(`${server.origin}/#/data/game/pieces?tab=map`);
  await page.getByText("No location fields found").waitFor();

  await pieces.createIndex({ at: "2d" }, { min: 0, max: 1000 });
  await page.reload();

  await seeCount(page, "The first 2,000 places. Narrow the filter to see others.");
  await page.getByText("Points in a plane").waitFor();
  await expect.poll(() => page.locator(".map-places circle").count()).toBe(2000);
  await find(page, "{at: {$near: [23, 4], $maxDistance: 6}}");
  await button(page, "1 5").waitFor();
});
