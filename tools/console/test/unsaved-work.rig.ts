import { expect, test } from "vitest";
import { answerWhenAsked, checkLook, logIn, openConsole } from "./browser.ts";
import { button, field, openRow, write } from "./data-controls.ts";
import { ADMIN, startServer } from "./servers.ts";

test("a tab, a link and a reload ask before they stop an import, which goes on if the user stays", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/data/shop/things?tab=import`);
  const buffer = Buffer.from('{"n":1}\n{"n":2}\n');
  await page
    .locator("input[type=file]")
    .setInputFiles({ name: "things.jsonl", mimeType: "text/plain", buffer });
  await page.getByRole("table").waitFor();
  const released = Promise.withResolvers<void>();
  await page.route("**/v1/databases/**", (route) => released.promise.then(() => route.continue()));
  await page.getByRole("button", { name: /^Import/ }).click();
  await button(page, "Stop").waitFor();

  const questions = [
    await answerWhenAsked(page, "stay", () => page.getByRole("tab", { name: "Documents" }).click()),
    await answerWhenAsked(page, "stay", () => page.getByRole("link", { name: "Nodes" }).click()),
  ];
  await answerWhenAsked(page, "stay", () => page.evaluate(() => location.reload()));
  released.resolve();

  expect(questions).toEqual(Array(2).fill(expect.stringContaining("The import is running")));
  await page.getByText("Imported 2 documents").waitFor();
  await page.getByRole("tab", { name: "Documents" }).click();
  await page.getByText("2 documents", { exact: true }).waitFor();
});

test("an edited document survives a refused Back and the end of the login, and a form asks before Escape", async () => {
  const server = await startServer({ hasLogin: true });
  const ada = { user: "ada", password: ADMIN.password };
  await server.call("PUT /users/ada", { password: ada.password, roles: ["admin"] });
  const things = (await server.connect("shop")).collection("things");
  await things.insert({ _id: 1, name: "Grace" });
  const page = await openConsole(`${server.origin}/#/data/shop`, { as: ada });
  const dialog = page.getByRole("dialog").first();
  const goBack = (): Promise<void> => page.evaluate(() => history.back());
  const edit = async (old: string, name: string): Promise<void> => {
    await openRow(page, old);
    await button(dialog, "Edit").click();
    await write(field(dialog, "Value"), `{_id: 1, name: "${name}"}`);
    await button(dialog, "Review changes").click();
  };
  await page.getByRole("link", { name: "things" }).click();

  await edit("Grace", "Ada");
  expect(await answerWhenAsked(page, "stay", goBack)).toContain("Your changes are not saved");
  await expect.poll(() => page.url()).toMatch(/things$/);
  await server.call("PATCH /users/ada", { password: "a new long password" });
  await button(dialog, "Save").click();
  await page.getByText("Log in again to keep your work").waitFor();
  await checkLook(page, "shell-login-again");
  await logIn(page, { ...ada, password: "a new long password" });
  await page.getByText("Log in again to keep your work").waitFor({ state: "detached" });
  await button(dialog, "Save").click();
  await dialog.waitFor({ state: "detached" });
  expect(await things.find().toArray()).toEqual([{ _id: 1, name: "Ada" }]);

  await edit("Ada", "Eve");
  await answerWhenAsked(page, "leave", goBack);
  await button(page, "New collection").click();
  await field(dialog, "Collection").fill("people");
  await page.keyboard.press("Escape");
  await button(dialog, "Keep editing").click();
  await button(dialog, "Create").click();
  await page.getByRole("heading", { name: "people" }).waitFor();
});
