import { createHmac } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkLook, logIn, openConsole } from "./browser.ts";
import { ADMIN, startCluster, startServer, temporaryFolder } from "./servers.ts";

test("an open server needs no login and says so, until its first user exists", async () => {
  const server = await startServer();

  const page = await openConsole(`${server.origin}/#/users`);

  await page.getByText("There are no users").waitFor();
  expect(await page.getByRole("banner").innerText()).toContain("Open server");
  await page.getByRole("button", { name: "New user" }).click();
  await page.getByLabel("Name").fill(ADMIN.user);
  await page.getByLabel("Password", { exact: true }).fill(ADMIN.password);
  await page.getByLabel("Password again").fill(ADMIN.password);
  await page.getByRole("button", { name: "Create" }).click();
  await page.getByRole("heading", { name: "Log in" }).waitFor();
  await logIn(page, ADMIN);
  await page.getByRole("row", { name: /root.*admin/ }).waitFor();
});

test("a password is sent once, and its login lasts until the logout or a change of the account", async () => {
  const server = await startServer({ hasLogin: true });
  const ada = { user: "adä", password: "größe: 😀 long" };
  await server.call(`PUT /users/${ada.user}`, { password: ada.password, roles: ["admin"] });
  const page = await openConsole(`${server.origin}/#/roles`);
  const sent: string[] = [];
  page.on("request", (request) => void sent.push(request.headers()["authorization"] ?? ""));

  await logIn(page, { ...ada, password: "wrong" });
  await page.getByRole("alert").getByText("The user name or password is wrong").waitFor();
  await checkLook(page, "shell-login");
  await logIn(page, ada);
  await page.getByRole("table", { name: "Roles" }).waitFor();
  await page.reload();
  await page.getByRole("table", { name: "Roles" }).waitFor();

  expect(sent.filter((header) => header.startsWith("Basic"))).toHaveLength(2);
  const stored = await page.evaluate(() => [
    ...Object.values(sessionStorage),
    ...Object.values(localStorage),
  ]);
  expect(stored).toEqual([expect.stringMatching(/^kvt_/)]);
  await page.getByRole("button", { name: "Log out" }).click();
  const headers = { authorization: `Bearer ${stored[0]}` };
  await expect
    .poll(async () => (await fetch(`${server.origin}/v1/me`, { headers })).status)
    .toBe(401);
  expect(await page.evaluate(() => sessionStorage.length)).toBe(0);
  await logIn(page, ada);
  await page.getByRole("table", { name: "Roles" }).waitFor();
  await server.call(`PATCH /users/${ada.user}`, { isDisabled: true });
  await page.getByRole("link", { name: "Users" }).click();
  await page.getByText("Your login has expired, or your account has changed").waitFor();
});

test("an API key and a JWT log in", async () => {
  const [secret, file] = [Buffer.alloc(32, 7), join(temporaryFolder(), "keys.json")];
  writeFileSync(file, JSON.stringify({ keys: [{ kty: "oct", k: secret.toString("base64url") }] }));
  const flags = [
    "--jwt-issuer",
    "me",
    "--jwt-audience",
    "kvs",
    "--jwt-algorithms",
    "HS256",
    "--jwt-keys-file",
    file,
  ];
  const server = await startServer({ hasLogin: true, flags });
  const { key } = await server.call<{ key: string }>("PUT /apiKeys/robot", { roles: ["monitor"] });
  const claims = {
    iss: "me",
    aud: "kvs",
    sub: "sam",
    exp: Date.now() / 1000 + 3600,
    roles: ["read"],
  };
  const signed = [{ alg: "HS256" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  const jwt = `${signed}.${createHmac("sha256", secret).update(signed).digest("base64url")}`;
  const page = await openConsole(`${server.origin}/#/users`);
  const seen: string[] = [];

  for (const bearer of [` ${key} `, jwt]) {
    await page.getByRole("tab", { name: "API key or JWT" }).click();
    await page.getByLabel("Key or token").fill(bearer);
    await page.keyboard.press("Enter");
    seen.push(await page.getByRole("banner").innerText());
    await page.getByRole("button", { name: "Log out" }).click();
  }

  expect(seen).toEqual([
    expect.stringMatching(/robot\s+monitor/),
    expect.stringMatching(/sam\s+read/),
  ]);
});

test("under a name that is not allowed, the page says what to set, and that helps", async () => {
  const server = await startServer({ hasLogin: true });
  const origin = server.origin.replace("127.0.0.1", "kvs.test");

  const page = await openConsole(`${origin}/#/users`);

  const advice = await page.getByText("--allowed-origins").innerText();
  expect(advice).toBe(`--allowed-origins ${origin}`);
  await checkLook(page, "shell-origin");
  await server.process.stop();
  await server.restart(advice.split(" "));
  await page.getByRole("button", { name: "Try again" }).click();
  await page.getByText("This connection is not encrypted").waitFor();
  await logIn(page, ADMIN);
  await page.getByRole("row", { name: ADMIN.user }).waitFor();
});

test("on every node of a cluster, a user logs in, changes accounts, and reads another node's audit log", async () => {
  const nodes = await startCluster({ hasLogin: true, hasAudit: true });

  for (const [at, node] of nodes.entries()) {
    const page = await openConsole(`${node.origin}/#/roles`, { as: ADMIN });
    await page.getByRole("button", { name: "New role" }).click();
    await page.getByLabel("Name").fill(`role-${at}`);
    await page.getByRole("button", { name: "Create" }).click();
    await page.getByRole("row", { name: `role-${at}` }).waitFor();
    await page.getByRole("link", { name: "Audit log" }).click();
    await page.getByLabel("Node").selectOption("n2");
    await page.getByLabel("Action", { exact: true }).fill("start");
    await page.getByRole("button", { name: "Search" }).click();
    await expect.poll(() => page.getByRole("row").count()).toBe(2);
    await page.getByRole("button", { name: /Show record/ }).click();
    expect(await page.getByRole("dialog").innerText()).toContain('"node": "n2"');
  }
});

test("the theme that the user chooses outlasts a reload, and a narrow screen has a menu", async () => {
  const server = await startServer();
  const page = await openConsole(`${server.origin}/#/nothing`, {
    context: { viewport: { width: 375, height: 740 } },
  });
  await page.getByText("This page does not exist").waitFor();

  await page.getByRole("button", { name: "Menu" }).click();
  await page.getByRole("button", { name: "Use the dark theme" }).click();
  await page.getByRole("link", { name: "Audit log" }).click();
  await page.getByRole("navigation", { name: "Pages" }).waitFor({ state: "hidden" });
  await page.reload();

  await page.getByText("has no audit log").waitFor();
  expect(await page.evaluate(() => getComputedStyle(document.body).colorScheme)).toBe("dark");
});

test("the keyboard and the sidebar lead from one collection to another", async () => {
  const server = await startServer();
  for (const name of ["shop/orders", "shop/customers", "shop/<i>notes", "test/orders"])
    await server.call(`PUT /databases/${name.replace("/", "/collections/")}`);
  const page = await openConsole(`${server.origin}/#/data/shop/orders?tab=indexes`);
  const siblings = page.getByRole("group", { name: "Collections of shop" });
  await page.getByRole("row", { name: "_id_" }).waitFor();
  await siblings.getByText("<i>notes").waitFor();
  await checkLook(page, "frame-collection");

  await page.keyboard.press("Control+k");
  await page.getByRole("option", { name: "<i>notes shop" }).waitFor();
  await checkLook(page, "frame-go-to");
  await page.keyboard.type("ord");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await page.waitForURL(/data\/test\/orders$/);
  await page.locator("main:focus").waitFor();

  const answer = Promise.withResolvers<void>();
  await page.route("**/v1/databases", (route) => answer.promise.then(() => route.continue()));
  await page.keyboard.press("Control+k");
  await page.keyboard.type("cust\n");
  answer.resolve();
  await page.getByRole("heading", { name: "customers" }).waitFor();
  await siblings.getByRole("link", { name: "orders" }).click();
  await page.waitForURL(/data\/shop\/orders$/);
});

test("on a phone, the lists show all their columns", async () => {
  const server = await startServer({ hasLogin: true, hasAudit: true });
  const db = await server.connect("shop");
  await db.collection("orders").createIndex({ placed: 1 }, { expireAfterSeconds: 3600 });
  await server.call("PUT /databases/shop/keys/session", { user: "ada", isActive: true });
  const page = await openConsole(server.origin, { as: ADMIN });

  for (const route of [
    "data/shop",
    "nodes",
    "data/shop?tab=keys",
    "roles",
    "audit",
    "operations?tab=top",
  ]) {
    await page.goto(`${server.origin}/#/${route}`);
    await page.setViewportSize({ width: 390, height: 844 });
    const table = page.locator(".table").first();

    await expect.poll(() => table.evaluate((each) => each.scrollWidth - each.clientWidth)).toBe(0);
    await checkLook(page, `list-${/\w+$/.exec(route)![0]}`);
  }
});

test("a long name of an index pushes no column out of its list", async () => {
  const server = await startServer();
  const orders = (await server.connect("shop")).collection("orders");
  const paths = ["country", "region", "city", "street"].map((each) => `shippingAddress.${each}`);
  await orders.createIndex(Object.fromEntries(paths.map((path) => [path, 1] as const)));

  const page = await openConsole(`${server.origin}/#/data/shop/orders?tab=indexes`);

  await page.getByRole("row", { name: "shippingAddress.street_1" }).waitFor();
  await checkLook(page, "list-long-index");
});
