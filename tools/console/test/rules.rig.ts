import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { button, cell, field, find, seeCount, write } from "./data-controls.ts";
import { startServer } from "./servers.ts";

const RULES = {
  let: { teams: { from: "members", match: { user: "$$user.sub" }, field: "team" } },
  read: { team: { $in: "$$teams" } },
  write: { team: { $in: "$$teams" }, owner: "$$user.sub" },
  fixed: ["team"],
};

test("an administrator writes rules, follows their advice, and removes them", async () => {
  const server = await startServer();
  await using db = await server.connect("app");
  const tasks = db.collection("tasks");
  await db.collection("members").insert({ user: "ada", team: "red" });
  const page = await openConsole(`${server.origin}/#/data/app/tasks?tab=rules`);
  const save = async (text: string): Promise<void> => {
    await write(field(page, "Rules"), text);
    await button(page, "Save rules").click();
  };

  await save('{read: {owner: "$$usr.sub"}}');
  await page.getByRole("alert").getByText("did you mean $$user.sub?").waitFor();
  await checkLook(page, "rules-error");
  await save(JSON.stringify(RULES));
  await page.getByText("These rules are in force").waitFor();
  await page.getByText("insert it again with any value of the fixed field").waitFor();
  expect(await tasks.rules()).toEqual(RULES);
  await checkLook(page, "rules-advice");
  await button(page, "Build index").last().click();
  await page.getByText("an index on members").waitFor({ state: "detached" });
  expect(await db.collection("members").indexes()).toHaveLength(2);

  await tasks.setRules({});
  await save("{read: {}}");
  await page.getByRole("alert").getByText("someone else has changed the rules").waitFor();
  expect(await tasks.rules()).toEqual({});
  await checkLook(page, "rules-conflict");
  await page.getByRole("tab", { name: "View as" }).click();
  await page.getByText("Your changes on the Rules tab are kept, but not saved").waitFor();
  await page.getByRole("tab", { name: "Rules" }).click();
  await button(page, "Keep editing mine").click();
  await button(page, "Save rules").click();
  await page.getByText("These rules are in force").waitFor();
  expect(await tasks.rules()).toEqual({ read: {} });
  await button(page, "Remove rules").click();
  await button(page, "Remove").click();
  await page.getByText("This collection has no rules").waitFor();
  expect(await tasks.rules()).toBeUndefined();
});

test("a collection shows as a user sees it, with the reason for what is hidden", async () => {
  const server = await startServer();
  await using db = await server.connect("app");
  await db.collection("members").insert({ user: "zoë+1", team: "red" });
  await db.collection("tasks").insertMany([
    { _id: "paint", team: "red", owner: "bob" },
    { _id: "sweep", team: "red", owner: "zoë+1" },
    { _id: "plan", team: "blue", owner: "bob" },
  ]);
  const page = await openConsole(`${server.origin}/#/data/app/tasks?tab=as`);
  const dialog = page.getByRole("dialog");
  const viewAs = async (claims: string): Promise<void> => {
    await write(field(page, "Claims"), claims);
    await button(page, "View").click();
  };

  await viewAs('sub: "eve"');
  await page.getByRole("alert").getByText("so this caller cannot use it").waitFor();
  await db.collection("tasks").setRules(RULES);
  await button(page, "View").click();
  await seeCount(page, "0 documents");
  await viewAs("{sub: ");
  await page.getByRole("alert").waitFor();
  await viewAs('{sub: "zoë+1"}');
  await seeCount(page, "2 documents");
  await checkLook(page, "rules-view");
  await cell(page, "paint").click();
  await dialog.getByText('may not write it: the condition {"owner":"$$user.sub"}').waitFor();
  await checkLook(page, "rules-why");
  await button(dialog, "Close").click();

  await find(page, '{owner: "bob"}');
  await seeCount(page, "1 document");
  await write(field(page, "Id"), '"plan"');
  await button(page, "Explain").click();
  await dialog.getByText('may not read it: the condition {"team":{"$in":"$$teams"}}').waitFor();
  await button(dialog, "Close").click();

  await db.collection("tasks").setRules({ read: {}, write: {}, delete: false });
  await button(page, "Explain").click();
  await dialog.getByText("may update it").waitFor();
  await dialog.getByText('may not delete it: the "delete" rule is false').waitFor();
  await button(dialog, "Close").click();

  await db.collection("tasks").insert({ _id: "shared", owner: ["zoë+1", "bob"] });
  await db.collection("tasks").setRules({ read: {}, insert: { owner: "$$user.sub" } });
  await write(field(page, "Id"), '"shared"');
  await button(page, "Explain").click();
  await dialog.getByText("may not insert a document like it").waitFor();
  await button(dialog, "Close").click();
  await write(field(page, "Id"), '"new"');
  await button(page, "Explain").click();
  await dialog.getByText("Whether the user may insert one depends on its fields").waitFor();
  expect(await dialog.innerText()).not.toContain("may not");
});
