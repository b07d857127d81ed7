import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { startServer } from "./servers.ts";

test("an operator finds failed jobs, reads their errors, and retries and purges them", async () => {
  const server = await startServer({ hasAudit: true, flags: ["--audit-data", "keys"] });
  await server.call("PUT /databases/blog/keys/a", 1);
  await using db = await server.connect("shop");
  const mail = db.queue("mail/eu");
  const worker = mail.work({ attempts: 1 }, () => {
    throw new Error("<b>550</b> no such mailbox\nsaid the relay");
  });
  const data = { to: "ada@example.com", order: 17 };
  await mail.addMany(["a", "b", "c", undefined].map((key) => ({ key, data })));
  await expect.poll(() => mail.stats(), { timeout: 60_000 }).toMatchObject({ failed: 4 });
  await worker.close();
  await mail.add(data, { delayMs: 86_400_000 });
  await db.queue("pictures").addMany(Array.from({ length: 101 }, () => ({ data })));
  const page = await openConsole(`${server.origin}/#/queues`);
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const tab = (name: string) => page.getByRole("tab", { name, exact: true });

  await page.getByText("This database has no queues").waitFor();
  await page.getByLabel("Database").selectOption("shop");
  await page.getByRole("row", { name: "mail/eu 0 1 0 4" }).waitFor();
  await page.getByRole("row", { name: /pictures 101 0 0 0 \d/ }).waitFor();
  await checkLook(page, "queues-list");
  await page.getByRole("link", { name: "pictures" }).click();
  await page.getByText("Showing 100 of 101 jobs").waitFor();
  await page.goBack();

  await page.getByRole("link", { name: "mail/eu" }).click();
  await page.getByRole("row", { name: /^a .*<b>550<\/b> no such mailbox 1 \d{4}-/ }).waitFor();
  await checkLook(page, "queues-failed");
  await button("Show a").click();
  await page.getByRole("dialog").getByText("said the relay").waitFor();
  await checkLook(page, "queues-job");
  await button("Close").click();

  await button("Retry a").click();
  await button("Retry").click();
  await tab("Ready 1").waitFor();
  await button("Purge b").click();
  await button("Purge").click();
  await tab("Failed 2").waitFor();
  await button("Purge all failed").click();
  expect(await button("Purge").isDisabled()).toBe(true);
  await page.getByLabel("Type mail/eu to confirm").fill("mail/eu");
  await button("Purge").click();
  await page.getByText("2 jobs were purged.").waitFor();
  await page.getByText("There are no failed jobs").waitFor();
  await tab("Delayed 1").click();
  await button("Retry all delayed").click();
  await button("Retry").click();
  await tab("Ready 2").waitFor();
  expect(await mail.jobs("ready")).toMatchObject([{ key: "a", attempt: 0 }, { data }]);

  await page.getByRole("link", { name: "Audit log" }).click();
  await page.getByRole("row", { name: /jobs=retry .*"ids":\["a"\]/ }).waitFor();
  await page.getByRole("row", { name: /jobs=purge .*"ids":\["b"\]/ }).waitFor();
  await page.getByRole("row", { name: /jobs=purge .*deleted=2/ }).waitFor();

  await page.goto(`${server.origin}/#/queues/shop/mial`);
  await page.getByRole("alert").getByText("queue not found").waitFor();
});
