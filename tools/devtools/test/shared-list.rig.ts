/** Two users in Chromium, each with a JWT, use one database directly under rules. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { type Page, chromium } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { UserProject } from "../src/user-project.ts";
import { CHROMIUM_FLAGS } from "./chromium-flags.ts";
import { JWK, JWT_FLAGS, makeJwt } from "./jwt.ts";

const ADMIN = { user: "root", password: "a long password" };
const USERS = ["ada", "bob"];
const ACCOUNTS = ["a", "b", "c", "d"];
const TRANSFERS = 10_000;
/** Each user adds so many, spread over the transfers. */
const ROWS = 100;

/** How often a page has rendered each sum, and the states that each row has gone through. */
interface Seen {
  readonly sums: Record<string, number>;
  readonly rows: Record<string, string[]>;
}

async function startServer(project: UserProject, origin: string): Promise<string> {
  await writeFile(project.path("password"), ADMIN.password);
  await writeFile(project.path("jwk"), JWK);
  const { port } = await ServerProcess.start({
    dataDir: project.path("data"),
    flags: [
      ["--allowed-origins", origin, "--jwt-keys-file", project.path("jwk"), ...JWT_FLAGS],
      // This load is far above that of one person, and the machine may be busy.
      ["requests", "bytes", "query-time", "lifetime"].map((name) => `--limit-ruled-${name}=0`),
      ["--first-admin", ADMIN.user, "--first-admin-password-file", project.path("password")],
    ].flat(),
    spawned: (server) => onTestFinished(async () => void (await server.stop("SIGKILL"))),
  });
  return `kvs://127.0.0.1:${port}/app`;
}

async function setUp(db: ConnectedDatabase): Promise<void> {
  await db.collection("members").insertMany(USERS.map((_id) => ({ _id, team: "red" })));
  for (const [name, amount] of Object.entries({
    checking: TRANSFERS / ACCOUNTS.length,
    savings: 0,
  }))
    await db.collection(name).insertMany(ACCOUNTS.map((_id) => ({ _id, team: "red", amount })));
  for (const name of ["items", "checking", "savings"]) {
    await db.collection(name).insert({ team: "blue", amount: 1, state: "secret" });
    await db.collection(name).setRules({
      let: { teams: { from: "members", match: { _id: "$$user.sub" }, field: "team" } },
      read: { team: { $in: "$$teams" } },
      write: { team: { $in: "$$teams" }, owner: "$$user.sub" },
    });
  }
}

async function transfer(db: ConnectedDatabase, _id: string): Promise<void> {
  for (let count = 0; count < TRANSFERS / ROWS / ACCOUNTS.length; count++) {
    await db.transaction(async (tx) => {
      await tx.collection("checking").updateOne({ _id }, { $inc: { amount: -1 } });
      await tx.collection("savings").updateOne({ _id }, { $inc: { amount: 1 } });
    });
  }
}

function expectTexts(page: Page, selector: string, texts: readonly unknown[]): Promise<void> {
  return expect
    .poll(() => page.locator(selector).allTextContents(), { timeout: 120_000 })
    .toEqual(texts.map(String));
}

test("two users share a list, no sum is wrong during 10,000 transfers, and no row flickers", async () => {
  const project = await UserProject.create(join(import.meta.dirname, "fixtures/shared-list"));
  onTestFinished(() => project.remove());
  const [sitePort] = (await freePorts(1)).map(String) as [string];
  const origin = `http://127.0.0.1:${sitePort}`;
  const vite = UserProject.tool("vite/bin/vite.js");
  await project.node(".", [vite, "build"]);
  await using _site = await project.serve(".", [
    vite,
    "preview",
    "--host",
    "127.0.0.1",
    "--port",
    sitePort,
  ]);
  const url = await startServer(project, origin);
  await using db = await connect(url, { ...ADMIN, timeoutMs: 120_000 });
  await setUp(db);
  await using browser = await chromium.launch({
    executablePath: findProgram("chromium"),
    args: CHROMIUM_FLAGS,
  });
  const pages = [await browser.newPage(), await browser.newPage()] as const;
  for (const [at, page] of pages.entries()) {
    const settings = new URLSearchParams({
      url,
      user: USERS[at]!,
      jwt: makeJwt(USERS[at]!, "ruled@app"),
    });
    page.on("pageerror", (error) => expect.soft(error).toBeUndefined());
    await page.goto(`${origin}/#${settings.toString()}`, { timeout: 120_000 });
    await expectTexts(page, "output", [TRANSFERS, 0]);
  }

  for (let row = 0; row < ROWS; row++) {
    const adding = pages.map((page) => page.evaluate(`addAndFinish(${row})`));
    await Promise.all([...adding, ...ACCOUNTS.map((id) => transfer(db, id))]);
  }

  for (const [at, page] of pages.entries()) {
    await expectTexts(page, "output", [0, TRANSFERS]);
    await expectTexts(page, "li", Array(2 * ROWS).fill("done"));
    const { sums, rows } = await page.evaluate<Seen>("seen");
    expect(Object.keys(sums)).toEqual([String(TRANSFERS)]);
    expect(sums[TRANSFERS]).toBeGreaterThan(ROWS);
    for (const [id, states] of Object.entries(rows))
      expect(states.join()).toMatch(id.startsWith(USERS[at]!) ? /^open,done$/ : /^(?:open,)?done$/);
    process.stdout.write(`${USERS[at]}: ${sums[TRANSFERS]} renders of a balance\n`);
  }

  await db.transaction(async (tx) => {
    await tx.collection("members").delete("ada");
    await tx.collection("items").updateMany({}, { $set: { state: "secret" } });
  });
  await expectTexts(pages[0], "li", []);
  await expectTexts(pages[1], "li", Array(2 * ROWS).fill("secret"));
  expect(JSON.stringify(await pages[0].evaluate("seen"))).not.toContain("secret");
});
