import { open } from "@kvs/query";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { KVSCTL, temporaryFolder } from "./servers.ts";

test("the link of kvsctl console opens every page for a program's folder, in one tab", async () => {
  const folder = temporaryFolder();
  const db = await open(folder);
  await db.collection("people").insert({ name: "Ada Lovelace" });
  await db.close();
  const child = spawn(process.execPath, [KVSCTL, "console", "--data-dir", folder, "--json"], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "close");
  onTestFinished(async () => void (child.kill("SIGKILL"), await ended));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const nextLink = async (): Promise<string> => JSON.parse((await lines.next()).value!).url;
  const link = await nextLink();

  const page = await openConsole(link);

  await page.getByRole("link", { name: "default" }).click();
  await page.getByRole("link", { name: "people" }).click();
  await page.reload();
  await page.getByText("Ada Lovelace").waitFor();
  const pages = await page
    .getByRole("navigation", { name: "Pages" })
    .locator(":not(.siblings) > a")
    .all();
  const alerts: string[] = [];
  for (const each of pages) {
    await each.click();
    await each.and(page.locator("[aria-current]")).waitFor();
    await page.getByRole("heading", { level: 1 }).waitFor();
    await expect.poll(() => page.getByText("Loading…").count()).toBe(0);
    alerts.push(...(await page.getByRole("alert").allInnerTexts()));
  }
  // Users, roles, API keys and tenants.
  expect(alerts).toEqual(Array(4).fill(expect.stringContaining("does not support accounts")));
  await page.getByRole("link", { name: "Nodes" }).click();
  await page.getByRole("button", { name: "Verify now" }).click();
  await page.getByText("No problems were found in the only copy.").waitFor();
  const other = await openConsole(link);
  await other.getByRole("heading", { name: "Open the link from your terminal" }).waitFor();
  await checkLook(other, "shell-link");
  await other.goto(await nextLink());
  await other.getByRole("navigation", { name: "Pages" }).waitFor();
});
