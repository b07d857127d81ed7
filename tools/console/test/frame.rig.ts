import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { startServer } from "./servers.ts";

test("an open server needs no login, and says that it is open", async () => {
  const server = await startServer();

  const page = await openConsole(`${server.origin}/#/users`);

  await page.getByText("There are no users").waitFor();
  expect(await page.getByRole("banner").innerText()).toContain("Open server");
  await checkLook(page, "shell-open");
});
