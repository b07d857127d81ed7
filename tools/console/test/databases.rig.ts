import { expect, test } from "vitest";
import { checkLook, logIn, openConsole } from "./browser.ts";
import { button, field, openRow, orders, seeCount, write } from "./data-controls.ts";
import { startServer } from "./servers.ts";

test("databases and collections are created, counted and dropped", async () => {
  const server = await startServer();
  const page = await openConsole(server.origin);
  const dialog = page.getByRole("dialog");

  await button(page, "New database").click();
  await field(dialog, "Database").fill("my shop");
  await field(dialog, "Collection").fill("customers");
  await button(dialog, "Create").click();
  await dialog.getByRole("alert").getByText("Invalid database name").waitFor();
  await field(dialog, "Database").fill("shop");
  await button(dialog, "Create").click();
  await seeCount(page, "0 documents");

  await (await server.connect("shop")).collection("orders").insertMany(orders(1234));
  await page.getByRole("link", { name: "shop" }).click();
  await page.getByRole("row", { name: /orders 1,234/ }).waitFor();
  await checkLook(page, "data-collections");
  await button(page, "Drop customers").click();
  await dialog.getByText("History is off, so only a backup can undo this").waitFor();
  await dialog.getByRole("textbox").fill("customers");
  await button(dialog, "Drop").click();
  await page.getByRole("link", { name: "customers" }).waitFor({ state: "detached" });

  await page.getByRole("navigation", { name: "Breadcrumbs" }).getByRole("link").click();
  await page.getByRole("row", { name: /shop 1 / }).waitFor();
  await checkLook(page, "data-databases");
  await button(page, "Drop shop").click();
  await dialog.getByRole("textbox").fill("shop");
  await button(dialog, "Drop").click();
  await page.getByText("There are no databases yet").waitFor();
});

test("system collections are listed last, without a button that drops them", async () => {
  const server = await startServer();
  await using db = await server.connect("shop");
  await db.queue("mail").add({ to: "ada@example.com" });
  await db.collection("orders").insertMany(orders(1));

  const page = await openConsole(`${server.origin}/#/data/shop`);

  const table = page.getByRole("table", { name: "Collections" });
  await button(table, "Drop orders").waitFor();
  expect(await table.getByRole("link").allInnerTexts()).toEqual(["orders", "_kvs.queue.mail"]);
  expect(await table.getByRole("button").count()).toBe(1);
});

test("keys are browsed by prefix, created, edited at their version and deleted", async () => {
  const server = await startServer();
  const { kv } = await server.connect("shop");
  await Promise.all(
    Array.from({ length: 60 }, (_, at) =>
      kv.put(`session/${100 + at}`, { user: at, isActive: true }),
    ),
  );
  await kv.put(["cart", 7], { items: 1 });
  const page = await openConsole(`${server.origin}/#/data/shop?tab=keys`);
  const dialog = page.getByRole("dialog");

  await button(page, "session/100").waitFor();
  await checkLook(page, "data-keys");
  await button(page, "Next keys").click();
  await button(page, "session/159").waitFor();
  await field(page, "Prefix").fill('["cart"]');
  await button(page, "Find").click();
  await button(page, "session/159").waitFor({ state: "detached" });

  await button(page, '["cart", 7]').click();
  await button(dialog, "Edit").click();
  await write(field(dialog, "Value"), "{items: 2}");
  await button(dialog, "Review changes").click();
  await kv.put(["cart", 7], { items: 1, coupon: "A" });
  await button(dialog, "Save").click();
  await dialog.getByText('coupon: "A"').waitFor();
  await button(dialog, "Save").click();
  await dialog.waitFor({ state: "detached" });
  expect(await kv.get(["cart", 7])).toEqual({ items: 2, coupon: "A" });

  await button(page, "New key").click();
  await field(dialog, "Key").fill('["cart", 7]');
  await write(field(dialog, "Value"), "null");
  await button(dialog, "Create").click();
  await dialog.getByRole("alert").getByText("This key already exists").waitFor();
  await field(dialog, "Key").fill('["cart", 8]');
  await button(dialog, "Create").click();
  await button(page, '["cart", 8]').click();
  await button(dialog, "Delete").click();
  expect(await kv.get(["cart", 8])).toBeNull();
  await button(dialog, "Delete the key").click();
  await dialog.waitFor({ state: "detached" });
  expect(await kv.get(["cart", 8])).toBeUndefined();
});

test("the expiry of a key is shown, survives an edit, and changes only to a valid duration", async () => {
  const server = await startServer();
  const { kv } = await server.connect("shop");
  await kv.put("session", 1, { ttlMs: 86_400_000 });
  const expiryOf = async (): Promise<unknown> => (await kv.getEntry("session"))!.expiresAtMs;
  const expiresAtMs = await expiryOf();
  const page = await openConsole(`${server.origin}/#/data/shop?tab=keys`);
  const dialog = page.getByRole("dialog");
  const save = async (review: string): Promise<void> => {
    await button(dialog, "Review changes").click();
    await dialog.getByText(review).waitFor();
    await button(dialog, "Save").click();
    await dialog.waitFor({ state: "detached" });
  };

  await button(page, "session").click();
  await dialog.getByText(/This key expires at 20\d\d-/).waitFor();
  await button(dialog, "Edit").click();
  await write(field(dialog, "Value"), "2");
  await save("The key will still expire at");
  expect(expiresAtMs).toBeGreaterThan(0);
  expect([await kv.get("session"), await expiryOf()]).toEqual([2, expiresAtMs]);

  await button(page, "session").click();
  await button(dialog, "Edit").click();
  await dialog.getByLabel("Expires").selectOption("After a time");
  await field(dialog, "Time to live").fill("10-");
  await button(dialog, "Review changes").click();
  await dialog.getByRole("alert").getByText("must be a positive number of seconds").waitFor();
  await checkLook(page, "data-key-expiry");
  await dialog.getByLabel("Expires").selectOption("Never");
  await save("is removed, so the key will never expire");
  expect(await expiryOf()).toBeFalsy();
});

test("changes appear live, and none is missed or doubled by a pause or a restart", async () => {
  let server = await startServer();
  await server.call("PUT /changeRetention", { mode: "on" });
  const page = await openConsole(`${server.origin}/#/data/shop?tab=changes`);
  const people = "/databases/shop/collections/people/documents";
  await page.getByText("Live", { exact: true }).waitFor();

  await server.call(`POST ${people}`, { _id: "ada", born: 1816 });
  await server.call("PUT /databases/shop/keys/theme", "dark");
  await page.getByText("2 changes").waitFor();
  await button(page, "Pause").click();
  await server.call(`PATCH ${people}/ada`, { $set: { born: 1815 } });
  await button(page, "Resume").click();
  await page.getByText("born: 1816 → 1815").waitFor();

  await server.process.stop("SIGKILL");
  await page.getByText("Reconnecting").waitFor();
  server = await server.restart();
  await server.call(`DELETE ${people}/ada`);
  await page.getByText("4 changes").waitFor();
  await checkLook(page, "data-changes");

  await server.call(`POST ${people}`, orders(300));
  await page.getByText("304 changes, of which the last 200 are shown").waitFor();
  expect(await page.getByRole("row").count()).toBe(201);
});

test("a reader with a custom role is offered no writes, and a ruled user is told why there is no list", async () => {
  const server = await startServer({ hasLogin: true });
  const password = "another long password";
  const db = await server.connect("shop");
  await db.collection("people").insertMany([{ name: "Grace", owner: "rue" }, { name: "Ada" }]);
  await db.collection("people").setRules({ read: { owner: "$$user.sub" } });
  await db.kv.put("theme", "dark");
  await server.call("PUT /roles/viewer", { grants: [{ access: "read", database: "shop" }] });
  await server.call("PUT /users/ada", { password, roles: ["viewer"] });
  await server.call("PUT /users/rue", { password, roles: ["ruled@shop"] });
  const page = await openConsole(`${server.origin}/#/data/shop/people`, {
    as: { user: "ada", password },
  });
  const writes = page.getByRole("button", { name: /^(?:Edit|Delete|Update|Insert|New|Drop)/ });
  const seeNoWrites = (): Promise<void> => expect.poll(() => writes.count()).toBe(0);

  await page.getByText("read-only").waitFor();
  await openRow(page, "Grace");
  await page.getByRole("dialog").getByText("Version 1").waitFor();
  await seeNoWrites();
  await page.goto(`${server.origin}/#/data/shop`);
  await page.getByRole("row", { name: /people 2/ }).waitFor();
  await seeNoWrites();
  await page.getByRole("tab", { name: "Keys" }).click();
  await button(page, "theme").click();
  await page.getByText("This key never expires").waitFor();
  await seeNoWrites();

  await page.goto(`${server.origin}/#/data`);
  await button(page, "Log out").click();
  await logIn(page, { user: "rue", password });
  await page.getByText("Your roles do not allow listing databases").waitFor();
  await checkLook(page, "data-ruled");
  await page.goto(`${server.origin}/#/data/shop/people`);
  await seeCount(page, "1 document");
});
