import { connect } from "@kvs/client";
import { expect, test } from "vitest";
import { checkLook, openConsole } from "./browser.ts";
import { ADMIN, startServer } from "./servers.ts";

test("an administrator takes a tenant from its creation to its end", async () => {
  const server = await startServer({ hasLogin: true, flags: ["--mongodb-port", "0"] });
  const page = await openConsole(`${server.origin}/#/tenants`, { as: ADMIN });
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const submit = async (name: string): Promise<void> => {
    await button(name).click();
    await button(name).waitFor({ state: "detached" });
  };
  const shown = (name: string): Promise<string> =>
    page.getByRole("group", { name, exact: true }).locator("pre").innerText();
  await page.getByText("There are no tenants").waitFor();

  await button("New tenant").click();
  await page.getByLabel("Name").fill("acme");
  await page.getByLabel("Storage").fill("lots");
  await button("Create").click();
  await page.getByRole("alert").getByText("must be a size such as 1 GB").waitFor();
  await page.getByLabel("Storage").fill("1 GB");
  await page.getByLabel("Requests per second").fill("1,000");
  await checkLook(page, "tenants-new");
  await submit("Create");
  const [password, url] = [await shown("Password"), await shown("Connection string")];
  expect(await shown("MongoDB connection string")).toContain(`mongodb://acme:${password}@`);
  await checkLook(page, "tenants-credentials");
  await submit("Done");
  await page.getByRole("row", { name: /acme active.*of 1 GB.*up to 1,000\/s/ }).waitFor();
  expect(await page.content()).not.toContain(password);

  await using db = await connect(url);
  await db.kv.put("k", "x".repeat(4090));
  await button("Edit acme").click();
  expect(await page.getByLabel("Storage").inputValue()).toBe("1 GB");
  await page.getByLabel("Storage").fill("2 KB");
  await page.getByLabel("Requests per second").fill("");
  await submit("Save");
  expect(await server.call("GET /tenants/acme")).toHaveProperty("quotas", { storageBytes: 2048 });
  await server.call("PUT /tenants/other", {});
  await button("Reload").click();
  await page.getByRole("row", { name: /acme active full 4[.\d]* KB of 2 KB/ }).waitFor();
  await page.getByRole("row", { name: /other/ }).waitFor();
  await checkLook(page, "tenants-list");
  await page.getByLabel("Find a tenant").fill("AC");
  await page.getByRole("row", { name: /other/ }).waitFor({ state: "detached" });

  await button("Suspend acme").click();
  await server.call("PUT /tenants/acme/state", { state: "readOnly" });
  await button("Suspend").click();
  await page.getByRole("alert").getByText("someone else has changed or deleted acme").waitFor();
  await server.call("PUT /tenants/acme/state", { state: "active" });
  await submit("Suspend");
  await page.getByRole("row", { name: /acme suspended/ }).waitFor();
  await expect(connect(url)).rejects.toThrow(/TENANT_SUSPENDED/);
  await button("Resume acme").click();
  await submit("Resume");
  await page.getByRole("row", { name: /acme active/ }).waitFor();
  await using again = await connect(url);
  expect(await again.kv.get("k")).toHaveLength(4090);

  await button("Drop acme").click();
  expect(await button("Drop").isDisabled()).toBe(true);
  await page.getByLabel("Type acme to confirm").fill("acme");
  await submit("Drop");
  await page.getByText("No tenant matches your search").waitFor();
  expect(await server.call("GET /tenants")).toEqual([expect.objectContaining({ name: "other" })]);
});
