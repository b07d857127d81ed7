import { type Locator, type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, field, seeCount, write } from "./data-controls.ts";
import { startServer } from "./servers.ts";

const MARKUP = '<img src="x" onerror="alert(1)">';
const DISHES = ["soup", "pie", "salad", "stew", "curry"];
const PLANTS = [
  "apple",
  "apricot",
  "onion",
  "lentil",
  "pumpkin",
  "spinach",
  "tomato",
  "leek",
  "bean",
];

/** The vectors lie on a line, so the nearest documents are those with the nearest ids. */
function recipes(): object[] {
  return Array.from({ length: 45 }, (_, at) => {
    const [plant, dish] = [PLANTS[at % 9]!, DISHES[at % 5]!];
    return {
      _id: at + 1,
      title: `${plant} ${dish}`,
      steps: `Wash and cut the ${plant}s. Cook them for ${10 + at} minutes, and season the ${dish} to taste.`,
      minutes: 10 + at,
      embedding: [at, 1, 0],
    };
  });
}

async function openSearch(query = "", hasIndexes = true) {
  const server = await startServer();
  const db = await server.connect("kitchen", { timeoutMs: 600_000 });
  const collection = db.collection("recipes");
  await collection.insertMany([...recipes(), { _id: "odd", title: `${MARKUP} quince` }]);
  if (hasIndexes) {
    await collection.createIndex({ title: "search", steps: "search" }, { name: "words" });
    const options = { name: "tastes", dimensions: 3, similarity: "euclidean" } as const;
    await collection.createIndex({ embedding: "vector" }, options);
  }
  return openConsole(`${server.origin}/#/data/kitchen/recipes?tab=search${query}`);
}

function box(page: Page, name = "Words"): Locator {
  return page.getByRole("combobox", { name, exact: true });
}

async function search(page: Page, text: string, name = "Words"): Promise<void> {
  await box(page, name).fill(text);
  await box(page, name).press("Enter");
}

function results(page: Page): Locator {
  return page.getByRole("list", { name: "Results" });
}

function idsOn(page: Page): () => Promise<string[]> {
  return () => results(page).getByRole("link").allInnerTexts();
}

test("a collection without a search index gets one, and is then searched in pages that Back and reload keep", async () => {
  const page = await openSearch("", false);
  await page.getByText("This collection has no search index").waitFor();
  await button(page, "Create search index").click();
  await page.getByLabel("Language").selectOption("english");
  await checkLook(page, "search-create");
  await button(page, "Create").click();

  await search(page, "cooking");
  await seeCount(page, "Results 1 to 20 of 45");
  expect(await results(page).locator("mark").first().innerText()).toBe("Cook");
  await button(page, "Next").click();
  await seeCount(page, "Results 21 to 40 of 45");
  await button(page, "Next").click();
  await seeCount(page, "Results 41 to 45 of 45");
  expect(await button(page, "Next").count()).toBe(0);
  await page.goBack();
  await page.reload();
  await seeCount(page, "Results 21 to 40 of 45");
  expect(await box(page).inputValue()).toBe("cooking");

  await write(field(page, "Filter"), "{minutes: {$lt: 30}}");
  await search(page, "apple -pie");
  await seeCount(page, "Results 1 to 3 of 3");
  await button(results(page), "Show the document").first().click();
  await checkLook(page, "search-words");
  await search(page, "turnip");
  await seeCount(page, "No document matches");
});

test("stored markup is shown as text, and a search opens as a pipeline that can be explained", async () => {
  const page = await openSearch("&q=quince");

  await results(page).getByRole("paragraph").getByText(MARKUP).waitFor();
  expect(await results(page).locator("img").count()).toBe(0);

  await page.getByRole("link", { name: "Open as a pipeline" }).click();
  await page.getByRole("region", { name: "Stage 3" }).getByText("Output: 1 document").waitFor();
  await button(page, "Explain").click();
  await page.getByRole("list", { name: "Steps of the plan" }).getByText("index words").waitFor();
  await checkLook(page, "search-explain");
});

test("the last word is completed, and a late answer for an earlier word is dropped", async () => {
  const page = await openSearch();
  const offered = (): Promise<string[]> =>
    page.getByRole("listbox").getByRole("option").allInnerTexts();
  const [asked, released, answered] = [0, 1, 2].map(() => Promise.withResolvers<void>());
  await page.route(/aggregate/, async (route) => {
    const isLate = route.request().postData()?.includes('"query":"soup le"') === true;
    if (!isLate) return route.continue();
    const response = await route.fetch();
    asked!.resolve();
    await released!.promise;
    await route.fulfill({ response });
    return answered!.resolve();
  });

  await box(page).fill("soup le");
  await asked!.promise;
  await box(page).fill("soup apr");
  await expect.poll(offered).toEqual(["soup apricot", "soup apricots"]);
  released!.resolve();
  await answered!.promise;
  await box(page).press("ArrowDown");
  await checkLook(page, "search-completion");
  expect(await offered()).toEqual(["soup apricot", "soup apricots"]);
  await box(page).press("Enter");

  await expect.poll(idsOn(page)).toEqual(["11"]);
  expect([await box(page).inputValue(), await offered()]).toEqual(["soup apricot", []]);
});

test("a result leads to similar documents, and a pasted vector to the nearest", async () => {
  const page = await openSearch("&q=apple+soup");
  const firstIds = async (): Promise<string[]> => (await idsOn(page)()).slice(0, 3);

  await button(results(page), "Similar").click();
  await expect.poll(firstIds).toEqual(["1", "2", "3"]);
  await checkLook(page, "search-similar");

  await search(page, "[29.2, 1, 0]", "Vector or _id");
  await expect.poll(firstIds).toEqual(["30", "31", "29"]);
  await search(page, "[1, 2]", "Vector or _id");
  await page.getByRole("alert").getByText("3").waitFor();
  await search(page, "odd", "Vector or _id");
  await page.getByRole("alert").getByText('no document with the _id "odd" has a vector').waitFor();
  await search(page, "", "Vector or _id");
  await expect.poll(firstIds).toEqual(["1", "2", "3"]);
});

test("the page of indexes creates a vector index of the stored length, and shows both kinds", async () => {
  const page = await openSearch();
  await page.getByRole("tab", { name: "Indexes" }).click();
  await button(page, "Create search index").click();
  await page.getByLabel("Search by").selectOption("Vectors");
  await field(page, "Field").fill("title");
  await button(page, "Create").click();
  await page.getByRole("alert").getByText("no document has a vector in title").waitFor();

  await field(page, "Field").fill("embedding");
  await button(page, "Create").click();

  const row = (name: string): Locator => page.getByRole("row").filter({ hasText: name });
  await row("embedding_vector").getByText("dimensions: 3", { exact: true }).waitFor();
  await row("words").getByText("search", { exact: true }).waitFor();
  await checkLook(page, "search-indexes");
});
