import { type Page } from "playwright-core";
import { expect, test } from "vitest";
import { checkLook, logIn, openConsole } from "./browser.ts";
import { ADMIN, startServer } from "./servers.ts";

const ANN = { user: "ann", password: "another long password" };

async function press(page: Page, name: string): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
}

/** Submits the open dialog, and waits until the server has agreed. */
async function submit(page: Page, name: string): Promise<void> {
  await press(page, name);
  await page.getByRole("button", { name, exact: true }).waitFor({ state: "detached" });
}

/** Presses Tab until the control of this name has the focus. */
async function tabTo(page: Page, name: string): Promise<void> {
  for (let count = 0; count < 60; count++) {
    const focused = await page.evaluate(() => {
      const element = document.activeElement as HTMLInputElement;
      return element.ariaLabel ?? (element.labels?.[0] ?? element).textContent.trim();
    });
    if (focused === name) return;
    await page.keyboard.press("Tab");
  }
  throw new Error(`Tab does not reach "${name}"`);
}

test("an administrator manages roles, users and keys, and the audit log shows it", async () => {
  const server = await startServer({ hasLogin: true, hasAudit: true });
  await server.call("PUT /users/grace", {
    password: ANN.password,
    roles: ["monitor", "read@shop", "write@blog"],
  });
  const page = await openConsole(`${server.origin}/#/roles`, { as: ADMIN });

  await press(page, "New role");
  await page.getByLabel("Name").fill("clerk");
  await page.getByLabel("Database").fill("shop");
  await page.getByLabel("Collection").fill("orders");
  await page.getByLabel("Operations").fill("find, cuont");
  await press(page, "Create");
  await page.getByRole("alert").getByText("cuont").waitFor();
  await page.getByLabel("Operations").fill("find, count");
  await checkLook(page, "shell-new-role");
  await submit(page, "Create");
  await page
    .getByRole("row", { name: /clerk read on orders in shop\s*, only find, count/ })
    .waitFor();
  await checkLook(page, "shell-roles");

  await page.getByRole("link", { name: "Users" }).click();
  await press(page, "New user");
  await page.getByLabel("Name").fill(ANN.user);
  await page.getByLabel("Password", { exact: true }).fill(ANN.password);
  await press(page, "Create");
  await page.getByRole("alert").getByText("The passwords do not match").waitFor();
  await page.getByLabel("Password again").fill(ANN.password);
  await page.getByLabel("Role", { exact: true }).selectOption("clerk");
  await submit(page, "Create");
  await press(page, "Edit ann");
  await press(page, "Add a role");
  await page.getByRole("group", { name: "role 2" }).getByLabel("In the database").fill("blog");
  await page.getByText("Limits").click();
  await page.getByLabel("Connections").fill("5");
  await page.getByLabel("Disabled").check();
  await checkLook(page, "shell-edit-user");
  await submit(page, "Save");
  await page.getByRole("row", { name: /ann.*disabled/ }).waitFor();
  await checkLook(page, "shell-users");
  expect(await server.call("GET /users")).toContainEqual(
    expect.objectContaining({
      name: "ann",
      roles: ["clerk", "read@blog"],
      limits: { connections: 5 },
      isDisabled: true,
    }),
  );

  await page.getByRole("link", { name: "API keys" }).click();
  await press(page, "New key");
  await page.getByLabel("Name").fill("reports");
  await submit(page, "Create");
  const key = await page.getByRole("dialog").getByText(/^kvs_/).innerText();
  await checkLook(page, "shell-new-key");
  await submit(page, "Done");
  await page.getByRole("row", { name: /reports/ }).waitFor();
  expect(await page.content()).not.toContain(key);
  await checkLook(page, "shell-keys");
  const statusOfKey = async (): Promise<number> =>
    (await fetch(`${server.origin}/v1/me`, { headers: { authorization: `Bearer ${key}` } })).status;
  expect(await statusOfKey()).toBe(200);
  await press(page, "Revoke reports");
  await submit(page, "Revoke");
  expect(await statusOfKey()).toBe(401);

  const written = (): Promise<unknown> => server.call("GET /audit?failed=true&category=login");
  await expect.poll(written).toMatchObject({
    records: expect.arrayContaining([expect.objectContaining({ method: "key" })]),
  });
  await page.getByRole("link", { name: "Audit log" }).click();
  await page.getByRole("table", { name: "Audit records" }).waitFor();
  await checkLook(page, "shell-audit");
  await page.getByLabel("User").fill("root");
  await page.getByLabel("Action", { exact: true }).fill("changeAccounts");
  await press(page, "Search");
  const names = ["reports", "reports", "ann", "ann", "clerk", "clerk", "grace"];
  await expect
    .poll(async () => (await page.getByRole("row").allInnerTexts()).slice(1))
    .toEqual(names.map((name) => expect.stringContaining(name)));
  expect(await page.content()).not.toContain(ANN.password);
});

test("a page that was left open does not undo the changes of another administrator", async () => {
  const server = await startServer({ hasLogin: true });
  const [read, write] = [{ access: "read" }, { access: "write" }];
  const grantsOf = async (role: string): Promise<unknown> =>
    (await server.call<{ name: string; grants: object[] }[]>("GET /roles")).find(
      ({ name }) => name === role,
    )!.grants;
  await server.call("PUT /roles/clerk", { grants: [read, write] });
  await server.call("PUT /users/a:b", { password: ANN.password, roles: ["admin"] });
  const page = await openConsole(`${server.origin}/#/roles`, { as: { ...ANN, user: "a:b" } });
  const seeAlert = (text: string): Promise<void> =>
    page.getByRole("alert").getByText(text).waitFor();

  await press(page, "Edit clerk");
  await server.call("PUT /roles/clerk", { grants: [read] });
  await page.getByLabel("Database").first().fill("shop");
  await press(page, "Save");
  await seeAlert("someone else has changed or deleted clerk");
  await checkLook(page, "shell-role-conflict");
  await press(page, "Cancel");
  await press(page, "New role");
  await server.call("PUT /roles/guest", { grants: [write] });
  await page.getByLabel("Name").fill("guest");
  await page.getByLabel("Collection").fill("orders ");
  await press(page, "Create");
  await seeAlert("The role guest already exists");
  await page.getByLabel("Name").fill("visitor");
  await submit(page, "Create");
  expect([await grantsOf("clerk"), await grantsOf("guest")]).toEqual([[read], [write]]);
  expect(await grantsOf("visitor")).toEqual([{ ...read, collection: "orders" }]);

  await page.getByRole("link", { name: "Users" }).click();
  await press(page, "Edit root");
  await server.call("PATCH /users/root", { limits: { connections: 50 } });
  await page.getByLabel("Disabled").check();
  await press(page, "Save");
  await seeAlert("someone else has changed or deleted root");
});

test("a role with few rights is told what it lacks, and can change its own password", async () => {
  const server = await startServer({ hasLogin: true, hasAudit: true });
  await server.call("PUT /users/ann", { password: ANN.password, roles: ["read@shop"] });
  const page = await openConsole(`${server.origin}/#/audit`, { as: ANN });

  await page.getByRole("alert").getByText("for the operation auditRecords").waitFor();
  await page.getByRole("link", { name: "Users" }).click();
  await page.getByRole("alert").getByText("for the operation accounts").waitFor();
  expect(await page.getByRole("button", { name: "New user" }).count()).toBe(0);

  await press(page, "Change my password");
  await page.getByLabel("Old password").fill("a wrong password");
  await page.getByLabel("New password", { exact: true }).fill("a third long password");
  await page.getByLabel("New password again").fill("a third long password");
  await press(page, "Change and log out");
  await page.getByRole("dialog").getByRole("alert").waitFor();
  await page.getByLabel("Old password").fill(ANN.password);
  // The server refuses a guess that comes soon after a wrong one.
  await expect
    .poll(
      async () => {
        await page.evaluate(() =>
          document.querySelector<HTMLFormElement>("dialog form")?.requestSubmit(),
        );
        return page.getByRole("dialog").count();
      },
      { interval: 500 },
    )
    .toBe(0);
  await logIn(page, { ...ANN, password: "a third long password" });
  await page.getByRole("heading", { name: "Users" }).waitFor();
});

test("markup in a name stays text, and the policy refuses markup from a script", async () => {
  const name = '<img src=x onerror="alert(1)">/?#%';
  const server = await startServer({ hasLogin: true, hasAudit: true });
  await server.call(`PUT /users/${encodeURIComponent(name)}`, { roles: ["read"] });
  await server.call("PUT /roles/odd", { grants: [{ access: "read", collection: name }] });
  await fetch(`${server.origin}/v1/me`, {
    headers: { authorization: `Basic ${btoa(`${name}:wrong`)}` },
  });
  await expect
    .poll(() => server.call(`GET /audit?user=${encodeURIComponent(name)}`))
    .toMatchObject({ records: [{}] });
  const page = await openConsole(`${server.origin}/#/audit`, { as: ADMIN });

  for (const title of ["Audit log", "Roles", "Users"]) {
    await page.getByRole("link", { name: title }).click();
    await page.getByRole("heading", { name: title }).waitFor();
    await page.getByText(name, { exact: true }).waitFor();
    expect(await page.locator("img").count()).toBe(0);
  }
  await press(page, `Delete ${name}`);
  await submit(page, "Delete");

  expect(await server.call("GET /users")).toMatchObject([{ name: "root" }]);
  const unwatched = await page.context().newPage();
  await unwatched.goto(server.origin);
  await expect(unwatched.evaluate(() => void (document.body.innerHTML = "<b>"))).rejects.toThrow(
    "TrustedHTML",
  );
});

test("the keyboard alone logs in, creates a key and revokes it", async () => {
  const server = await startServer({ hasLogin: true });
  const page = await openConsole(`${server.origin}/#/users`);
  const { keyboard } = page;
  const choose = async (name: string): Promise<void> => {
    await page
      .getByText(name, { exact: true })
      .or(page.getByLabel(name, { exact: true }))
      .first()
      .waitFor();
    await tabTo(page, name);
    await keyboard.press("Enter");
  };

  await page.locator("input:focus").waitFor();
  await keyboard.type(ADMIN.user);
  await keyboard.press("Tab");
  await keyboard.type(`${ADMIN.password}\n`);
  await page.getByRole("table", { name: "Users" }).waitFor();
  await choose("API keys");
  await choose("New key");
  await page.locator("dialog input:focus").waitFor();
  await keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await page.locator(":focus-visible", { hasText: "New key" }).waitFor();
  await keyboard.press("Enter");
  await page.locator("dialog input:focus").waitFor();
  await keyboard.type("robot");
  await page.getByRole("button", { name: "Create", disabled: false }).waitFor();
  await keyboard.press("Enter");
  await choose("Done");
  await choose("Revoke robot");
  await choose("Revoke");

  await page.getByText("There are no API keys").waitFor();
  expect(await server.call("GET /apiKeys")).toEqual([]);
});
