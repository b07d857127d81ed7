import { join } from "node:path";
import { expect, test } from "vitest";
import { checkLook, logIn, openConsole } from "./browser.ts";
import { button, cell, field, seeCount } from "./data-controls.ts";
import { ADMIN, runKvsctl, startCluster, startServer, temporaryFolder } from "./servers.ts";

async function statusOf(origin: string, token: string): Promise<number> {
  return (await fetch(`${origin}/v1/me`, { headers: { authorization: `Bearer ${token}` } })).status;
}

test("a follower's console edits data, shows the leader's audit records, and admits a logout that failed", async () => {
  const nodes = await startCluster({ hasLogin: true, hasAudit: true });
  const { leaderName } = await nodes[0]!.call<{ leaderName: string }>("GET /cluster");
  const [follower, other] = nodes.filter((_, at) => `n${at + 1}` !== leaderName);
  await follower!.call("POST /databases/shop/collections/people/documents", {
    _id: 1,
    name: "Grace",
  });
  await follower!.call("PUT /tenants/acme", {});
  await follower!.call("DELETE /tenants/acme");
  const page = await openConsole(`${follower!.origin}/#/data/shop/people`, { as: ADMIN });
  const token = (await page.evaluate(() => sessionStorage.getItem("kvs.bearer")))!;

  await cell(page, "Grace").dblclick();
  await field(page, "Value").fill("Ada");
  await page.keyboard.press("Enter");
  await seeCount(page, "Saved.");
  await cell(page, "Ada").waitFor();
  expect(await other!.call("GET /databases/shop/collections/people/documents")).toMatchObject({
    items: [{ name: "Ada" }],
  });

  await page.getByRole("link", { name: "Tenants" }).click();
  await page.getByText("There are no tenants").waitFor();
  await page.getByRole("link", { name: "Audit log" }).click();
  await page.getByRole("row", { name: /action=drop name=acme/ }).waitFor();
  expect(await page.getByRole("cell", { name: "tenants", exact: true }).count()).toBe(0);
  await checkLook(page, "shell-audit-cluster");
  await page.getByLabel("Database").fill("acme");
  await button(page, "Search").click();
  await expect
    .poll(async () => (await page.getByRole("row").allInnerTexts()).slice(1))
    .toEqual(
      ["drop", "create"].map((action) => expect.stringContaining(`action=${action} name=acme`)),
    );

  await follower!.process.stop("SIGKILL");
  await button(page, "Log out").click();
  await page.getByText("Your login token may still work").waitFor();
  await checkLook(page, "shell-logout-failed");
  expect(await statusOf(other!.origin, token)).toBe(200);
  const restarted = await follower!.restart();
  await expect.poll(() => statusOf(restarted.origin, token)).toBe(200);
  // A node serves reads before it has heard from the leader, which must store the logout.
  await expect
    .poll(() => restarted.call("GET /cluster"))
    .toHaveProperty("leaderName", expect.any(String));
  await button(page, "Try again").click();
  await page.getByRole("heading", { name: "Log in" }).waitFor();
  await expect.poll(() => statusOf(other!.origin, token)).toBe(401);
});

test("the user of a suspended tenant is told so, and can log out", async () => {
  const server = await startServer({ hasLogin: true });
  const as = { user: "acme", password: ADMIN.password };
  await server.call("PUT /tenants/acme", { password: as.password });
  const page = await openConsole(`${server.origin}/#/nodes`, { as });
  const token = (await page.evaluate(() => sessionStorage.getItem("kvs.bearer")))!;
  await page.getByRole("table", { name: "Nodes" }).waitFor();

  await server.call("PUT /tenants/acme/state", { state: "suspended" });
  await page.getByText(/The server refuses your requests.*is suspended/).waitFor();
  expect(await page.getByRole("main").innerText()).not.toContain("unreachable");
  await page.reload();
  await page.getByRole("alert").getByText("is suspended").waitFor();
  await checkLook(page, "shell-suspended");
  await button(page, "Log out").click();

  await page.getByRole("heading", { name: "Log in" }).waitFor();
  await server.call("PUT /tenants/acme/state", { state: "active" });
  expect(await statusOf(server.origin, token)).toBe(401);
});

test("over TLS, a password logs in, and a client certificate needs no form", async () => {
  const folder = temporaryFolder();
  for (const words of [["create-authority"], ["create-node", "n1"], ["create-client", "ann"]])
    await runKvsctl(folder, ["certificate", ...words]);
  const fileOf = (name: string): string => join(folder, "certificates", name);
  const flags = Object.entries({
    "--node-name": "n1",
    "--network-encryption": "optional",
    "--tls-certificate-file": fileOf("node-n1.pem"),
    "--tls-key-file": fileOf("node-n1.key"),
    "--tls-authority-file": fileOf("authority.pem"),
  }).flat();
  const server = await startServer({ hasLogin: true, flags });
  await server.call("PUT /users/ann", { roles: ["admin"] });
  const origin = server.origin.replace("http:", "https:");
  // The browser does not know the test's authority.
  const context = { ignoreHTTPSErrors: true };
  const clientCertificates = [
    { origin, certPath: fileOf("client-ann.pem"), keyPath: fileOf("client-ann.key") },
  ];

  const page = await openConsole(`${origin}/#/users`, { context });
  await logIn(page, ADMIN);
  await page.getByRole("row", { name: /ann.*certificate/ }).waitFor();
  const certified = await openConsole(`${origin}/#/users`, {
    context: { ...context, clientCertificates },
  });

  await certified.getByRole("table", { name: "Users" }).waitFor();
  expect(await certified.getByRole("banner").innerText()).toMatch(/ann\s+admin/);
  expect(await button(certified, "Log out").count()).toBe(0);
});
