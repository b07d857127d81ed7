import { type Locator, type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, exported, field, orders, write } from "./data-controls.ts";
import { startServer } from "./servers.ts";

async function openBuilder() {
  const server = await startServer();
  const db = await server.connect("shop", { timeoutMs: 600_000 });
  await db.collection("orders").insertMany(orders(3000));
  return { db, page: await openConsole(`${server.origin}/#/data/shop/orders?tab=pipeline`) };
}

function stage(page: Page, number: number): Locator {
  return page.getByRole("region", { name: `Stage ${number}` });
}

async function paste(page: Page, text: string): Promise<void> {
  await button(page, "Paste").click();
  await write(field(page, "Pipeline"), text);
  await button(page, "Replace the stages").click();
}

test("stages are added, switched off, moved and removed, and each shows its output or its error", async () => {
  const { page } = await openBuilder();
  const typed = [
    ["$match", '{state: "paid", total: {$gt: 100}}'],
    ["$group", '{_id: "$address.city", orders: {$summ: 1}}'],
    ["$limit", "2"],
  ] as const;
  for (const [at, [kind, text]] of typed.entries()) {
    await button(page, "Add stage").click();
    await stage(page, at + 1)
      .getByLabel("Kind")
      .selectOption(kind);
    await write(field(stage(page, at + 1), "Operand"), text);
  }
  await stage(page, 2).getByRole("alert").getByText("$summ").waitFor();
  await stage(page, 1).getByText("Output: the first 5 documents").waitFor();
  await write(field(stage(page, 2), "Operand"), '{_id: "$address.city", orders: {$sum: 1}}');
  await stage(page, 3).getByText("Output: 2 documents").waitFor();
  await checkLook(page, "queries-pipeline");

  await button(stage(page, 3), "Move up").click();
  await stage(page, 2).getByText("customer-").first().waitFor();
  await stage(page, 2).getByLabel("On", { exact: true }).uncheck();
  await stage(page, 3).getByText("Output: 5 documents").waitFor();
  await page.reload();
  await stage(page, 2).getByText("This stage is switched off.").waitFor();
  await button(stage(page, 3), "Remove").click();

  await button(page, "Run").click();
  await page.getByText("The first 50 documents").waitFor();
  await button(page, "Show more").click();
  await page.getByText("The first 100 documents").waitFor();
  await checkLook(page, "queries-pipeline-result");
  await button(page, "Copy as TypeScript").click();
  expect(await page.getByRole("dialog").innerText()).toContain(
    'db.collection("orders").aggregate([',
  );
});

test("a pasted pipeline is explained, and its $out writes only after a confirmation", async () => {
  const { db, page } = await openBuilder();
  await paste(
    page,
    'db.orders.aggregate([{$match: {customer: "customer-00002"}}, {$unset: "tags"}, {$out: "report"}])',
  );
  await stage(page, 2).getByText("Output: 1 document").waitFor();
  await stage(page, 3).getByText("A preview never writes.").waitFor();
  await button(page, "Explain").click();
  await page.getByText("{customer: 1}").waitFor();
  expect(await db.collection("report").count()).toBe(0);
  await button(page, "Back to the stages").click();

  await button(page, "Run").click();
  await button(page.getByRole("dialog", { name: "Write to report?" }), "Run and write").click();

  await page.getByRole("link", { name: "report" }).waitFor();
  expect(await db.collection("report").count()).toBe(1);
});

test("Stop ends a long pipeline on the server, too", async () => {
  const { db, page } = await openBuilder();
  const slow =
    '{$expr: {$lt: [{$sum: {$map: {input: {$range: [0, {$add: ["$_id", 500000]}]}, in: 1}}}, 0]}}';
  const running = async () =>
    (await db.operations().list()).operations.filter(({ name }) => name === "aggregate");
  await page.getByLabel("Preview each stage").uncheck();
  await paste(page, `[{$match: ${slow}}, {$set: {note: "${"x".repeat(600)}"}}]`);
  await button(page, "Run").click();
  await expect.poll(running).toHaveLength(1);
  const killed = page.waitForResponse((answer) => answer.request().method() === "DELETE");

  await button(page, "Stop").click();

  expect((await killed).status()).toBe(204);
  await expect.poll(running).toEqual([]);
});

test("the whole result of a pipeline is exported in its order, and a lost cursor does not pass for the end", async () => {
  const { page } = await openBuilder();
  await paste(page, '[{$unwind: "$tags"}, {$sort: {_id: -1, tags: 1}}, {$project: {tags: 1}}]');

  const lines = (await exported(page, "csv")).trimEnd().split("\r\n");
  await button(page, "Run").click();
  await page.getByText("The first 50 documents").waitFor();
  await checkLook(page, "queries-pipeline-result");
  await page.route("**/v1/cursors/*", (route) => route.abort());
  await button(page, "Show more").click();

  expect(lines).toHaveLength(1501);
  expect(lines.slice(0, 4)).toEqual(["_id,tags", "2997,express", "2997,gift", "2993,express"]);
  await page.getByRole("alert").waitFor();
  await page.getByText("The first 50 documents").waitFor();
});
