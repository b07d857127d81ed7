/** The packed package in Chromium, Deno and Bun, each against a cluster whose leader dies. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, readdir, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { type AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { connect } from "@kvs/client";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { type Browser, type Page, chromium } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { UserProject } from "../src/user-project.ts";
import { CHROMIUM_FLAGS } from "./chromium-flags.ts";
import { JWK, JWT_FLAGS, makeJwt } from "./jwt.ts";

const run = promisify(execFile);
const PROGRAMS = { deno: findProgram("deno"), bun: findProgram("bun") };
const executablePath = findProgram("chromium");
const ADMIN = { user: "ada", password: "a long password" };
/** Neither runtime looks for updates or sends reports. */
const QUIET = {
  DENO_NO_UPDATE_CHECK: "1",
  DO_NOT_TRACK: "1",
  BUN_RUNTIME_TRANSPILER_CACHE_PATH: "0",
};
/** Room for the application's own code and the helpers of Vite, after gzip. */
const APPLICATION_BYTES = 1000;
const RESULT = { names: ["page", "grace", "ada"], total: 6, lastByte: 3, isEachOnce: true };

let project: UserProject;
let browser: Browser;
let sitePort = 0;
const site = createServer((request, response) => {
  const isScript = request.url!.endsWith(".js");
  response.setHeader("content-type", isScript ? "text/javascript" : "text/html");
  response.setHeader("content-security-policy", "script-src 'self'");
  void readBuilt(request.url!).then((body) => response.end(body));
});

function readBuilt(path: string): Promise<Buffer> {
  return readFile(project.path(`web/dist/${path.endsWith(".js") ? path : "index.html"}`));
}

beforeAll(async () => {
  project = await UserProject.create(join(import.meta.dirname, "fixtures"));
  const npm = ["--ignore-scripts", "--offline", "--no-audit", "--no-update-notifier", "--silent"];
  const inWeb = { cwd: project.path("web") };
  const { stdout } = await run("npm", ["pack", ...npm, "../node_modules/kvsdb"], inWeb);
  await run("npm", ["install", ...npm, `./${stdout.trim()}`], inWeb);
  const printed = await project.node("web", [UserProject.tool("vite/bin/vite.js"), "build"]);
  if (/warn|externalized/i.test(printed)) throw new Error(printed);
  await writeFile(project.path("password"), ADMIN.password);
  await writeFile(project.path("jwk"), JWK);
  await once(site.listen(0, "127.0.0.1"), "listening");
  sitePort = (site.address() as AddressInfo).port;
  browser = await chromium.launch({ executablePath, args: CHROMIUM_FLAGS });
});

afterAll(async () => {
  await browser.close();
  site.close();
  await project.remove();
});

async function startServer(...flags: string[]): Promise<ServerProcess> {
  return ServerProcess.start({
    dataDir: await mkdtemp(project.path("data-")),
    flags,
    spawned: (server) => onTestFinished(async () => void (await server.stop("SIGKILL"))),
  });
}

/** Starts a cluster, has `runScenario` of the fixtures run on it, and kills the leader in the midst of that. */
async function throughFailover(scenario: (settings: object) => Promise<unknown>): Promise<unknown> {
  const ports = await freePorts(3);
  const common = [
    ["--cluster-nodes", ports.map((port) => `n${port}=127.0.0.1:${port}`).join()],
    ["--allowed-origins", `http://127.0.0.1:${sitePort},http://kvs.test:${sitePort}`],
    ["--first-admin", ADMIN.user, "--first-admin-password-file", project.path("password")],
    JWT_FLAGS,
    ["--jwt-keys-file", project.path("jwk")],
  ].flat();
  const nodes = await Promise.all(
    ports.map((port) => startServer("--port", String(port), "--node-name", `n${port}`, ...common)),
  );
  const url = `kvs://${ports.map((port) => `127.0.0.1:${port}`).join()}/app`;
  const jwt = makeJwt("grace", "read");
  const accounts = async (): Promise<string> =>
    (
      await fetch(`http://127.0.0.1:${ports[0]}/v1/users`, {
        headers: { authorization: `Basic ${btoa(`${ADMIN.user}:${ADMIN.password}`)}` },
      })
    ).text();
  await expect.poll(accounts, { interval: 500 }).toContain('"roles"');
  await using admin = await connect(url, { ...ADMIN, timeoutMs: 120_000 });
  const apiKey = await admin.users().createApiKey("page", { roles: ["read"] });

  const killLeader = async (): Promise<void> => {
    await expect.poll(() => admin.collection("steps").count()).toBeGreaterThan(2);
    const leader = await admin.cluster().getLeader();
    await nodes.find(({ port }) => leader!.name === `n${port}`)!.stop("SIGKILL");
    await admin.kv.put("stop", true);
  };
  const finished = scenario({ url, password: ADMIN.password, apiKey, jwt });
  await Promise.race([finished, killLeader()]);
  return finished;
}

async function openPage(origin: string): Promise<Page> {
  const page = await browser.newPage();
  onTestFinished(() => page.close());
  // The test has no certificate, so it answers for an https origin itself.
  await page.route("https://kvs.test/**", async (route) => {
    const { pathname } = new URL(route.request().url());
    const contentType = pathname.endsWith(".js") ? "text/javascript" : "text/html";
    await route.fulfill({ contentType, body: await readBuilt(pathname) });
  });
  await page.goto(origin);
  return page;
}

function call(page: Page, method: string, argument: unknown): Promise<unknown> {
  return page.evaluate(`application.${method}(${JSON.stringify(argument)})`);
}

test("Vite takes the web client for kvsdb, and nothing else of the package", async () => {
  const files = await readdir(project.path("web/dist/assets"));
  // tools/conformance/test/web.slow.test.ts limits the size of the client itself.
  const client = createRequire(project.path("web/package.json"))
    .resolve("kvsdb/web")
    .replace(/entries.web\.js$/, "web.js");
  const bytesMax = gzipSync(await readFile(client)).length + APPLICATION_BYTES;

  expect(files.map((file) => file.split("-")[0]!).toSorted()).toEqual(["index", "worker"]);
  for (const file of files)
    expect(gzipSync(await readBuilt(`assets/${file}`)).length).toBeLessThan(bytesMax);
});

test("a page over plain HTTP, without crypto.subtle, works through a failover", async () => {
  const page = await openPage(`http://kvs.test:${sitePort}`);

  expect(await page.evaluate("typeof crypto.subtle")).toBe("undefined");
  expect(await throughFailover((settings) => call(page, "inPage", settings))).toEqual(RESULT);
});

test("a worker of a secure page works through a failover", async () => {
  const page = await openPage(`http://127.0.0.1:${sitePort}`);

  expect(await throughFailover((settings) => call(page, "inWorker", settings))).toEqual(RESULT);
});

test("a page that is not allowed, and mixed content, fail with their causes", async () => {
  const { port } = await startServer();
  const foreign = await openPage(`http://kvs.test:${sitePort}`);
  const secure = await openPage("https://kvs.test");

  expect(await call(foreign, "failureOf", `kvs://127.0.0.1:${port}`)).toContain(
    `network.allowed_origins includes http://kvs.test:${sitePort}`,
  );
  expect(await call(secure, "failureOf", `kvs://kvs.test:${port}`)).toContain("mixed content");
});

test.each([
  ["deno", "kvsdb/web", ["run", "--cached-only", "--allow-net=127.0.0.1", "--allow-read=."]],
  [
    "deno",
    "kvsdb",
    ["run", "--cached-only", "--allow-net=127.0.0.1", "--allow-read=.", "--allow-env"],
  ],
  ["bun", "kvsdb/web", ["run", "--no-install"]],
] as const)("%s works with %s through a failover, and ends", async (name, entry, words) => {
  const options = { cwd: project.path("web"), env: { ...QUIET, DENO_DIR: project.path("deno") } };

  const result = await throughFailover(async (settings) => {
    const running = run(
      PROGRAMS[name],
      [...words, "program.js", entry, JSON.stringify(settings)],
      options,
    );
    onTestFinished(() => void running.child.kill("SIGKILL"));
    return JSON.parse((await running).stdout);
  });

  expect(result).toEqual(RESULT);
});

test("in Bun, the connect of plain kvsdb says which entry to take", async () => {
  const { port } = await startServer();
  const words = [
    "run",
    "--no-install",
    "program.js",
    "kvsdb",
    JSON.stringify({ url: `kvs://127.0.0.1:${port}` }),
  ];

  await expect(run(PROGRAMS.bun, words, { cwd: project.path("web"), env: QUIET })).rejects.toThrow(
    /KvsError: CONNECTION_FAILED: .* from "kvsdb\/web"/,
  );
});
