/** examples/react-leaderboard in Chromium, served by Vite as its README says. With `PICTURES_DIR`, it saves a picture there. */
import { join } from "node:path";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { type Page, chromium } from "playwright-core";
import { writeFile } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { UserProject } from "../src/user-project.ts";
import { CHROMIUM_FLAGS } from "./chromium-flags.ts";

const EXAMPLE = join(import.meta.dirname, "../../../examples/react-leaderboard");

function expectRows(page: Page, rows: readonly string[]): Promise<void> {
  const shown = async (): Promise<string[]> =>
    (await page.getByRole("listitem").allTextContents()).map((text) => text.replace("+1", ""));
  return expect.poll(shown, { timeout: 120_000 }).toEqual(rows);
}

async function addPoint(page: Page, team: string): Promise<void> {
  await page.getByRole("textbox", { name: "Team" }).fill(team);
  await page.getByRole("button", { name: "Add a point", exact: true }).click();
  await expect.poll(() => page.getByRole("textbox").inputValue(), { timeout: 120_000 }).toBe("");
}

test("two pages keep the same sorted list through a restart of the server", async () => {
  const project = await UserProject.create(EXAMPLE);
  onTestFinished(() => project.remove());
  const [port, sitePort] = (await freePorts(2)).map(String) as [string, string];
  const origin = `http://127.0.0.1:${sitePort}`;
  const startServer = (): Promise<ServerProcess> =>
    ServerProcess.start({
      dataDir: project.path("data"),
      flags: ["--port", port, "--allowed-origins", origin],
      spawned: (server) => onTestFinished(async () => void (await server.stop("SIGKILL"))),
    });
  const server = await startServer();
  await writeFile(project.path(".env"), `VITE_KVS_URL=kvs://127.0.0.1:${port}/game\n`);
  const vite = [UserProject.tool("vite/bin/vite.js"), "--host", "127.0.0.1", "--port", sitePort];
  await using _site = await project.serve(".", vite);
  const executablePath = findProgram("chromium");
  await using browser = await chromium.launch({ executablePath, args: CHROMIUM_FLAGS });
  const viewport = { width: 560, height: 440 };
  const [one, other] = [await browser.newPage({ viewport }), await browser.newPage({ viewport })];
  const faults: string[] = [];
  for (const page of [one, other]) {
    page.setDefaultTimeout(120_000);
    await page.on("pageerror", ({ message }) => faults.push(message)).goto(origin);
  }

  for (const team of ["Red", "Green", "Blue", "Red"]) await addPoint(one, team);
  await expectRows(other, ["Red 2", "Blue 1", "Green 1"]);
  await server.stop("SIGKILL");
  await expectRows(other, ["Red 2", "Blue 1", "Green 1"]);
  await startServer();
  await other.getByRole("button", { name: "Add a point for Green" }).click();

  for (const page of [one, other]) await expectRows(page, ["Green 2", "Red 2", "Blue 1"]);
  expect(faults).toEqual([]);
  const folder = process.env["PICTURES_DIR"];
  if (folder !== undefined) await one.screenshot({ path: join(folder, "leaderboard.png") });
});
