/** The conformance suite in Bun and Deno, and a folder of the packed package between their processes and those of Node.js. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { promisify } from "node:util";
import { ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { findLibrary, findProgram } from "../../toolchain/rigs.config.ts";
import { UserProject, VARIABLES } from "../src/user-project.ts";
import { Writers } from "./writers.ts";

const CONFORMANCE = join(import.meta.dirname, "../../conformance");
const SUITE_MS = 900_000;
/** Bun's own package of npm, because conda-forge's Bun 1.3 has no `node:sqlite`. */
const BUN_PACKAGE = `@oven/bun-${process.platform}-${process.arch.replace("arm64", "aarch64")}`;
const BUN = join(findLibrary("bun", "1.5.0"), "node_modules", BUN_PACKAGE, "bin/bun");
const NODE = [process.execPath];

let project: UserProject;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  project = await UserProject.create(join(import.meta.dirname, "fixtures"));
  env = { ...VARIABLES, DENO_DIR: project.path("deno"), BUN_RUNTIME_TRANSPILER_CACHE_PATH: "0" };
  await project.installPacked();
  const files = ["bundle.mjs", "src/main.ts"].map((file) => join(CONFORMANCE, file));
  await project.node(".", [...files, "suite.mjs"]);
});

afterAll(() => project.remove());

/** Starts a process that opens a folder without `shared`. It keeps the folder until `close`. */
async function hold(runtime: readonly string[], folder: string) {
  const words = [...runtime.slice(1), "sharing/holder.js", folder];
  const child = spawn(runtime[0]!, words, { cwd: project.path("."), env });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit");
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  const end = (how: "close" | "kill"): Promise<unknown> => {
    if (how === "kill") child.kill("SIGKILL");
    else child.stdin.end();
    return exited;
  };
  return { outcome: String(line).trim(), end };
}

describe.each([
  { name: "bun", runtime: [BUN, "run", "--no-install"] },
  { name: "deno", runtime: [findProgram("deno"), "run", "--cached-only", "--allow-all"] },
])("in $name", ({ name, runtime }) => {
  async function expectSuiteToPass(target: string): Promise<void> {
    const words = [...runtime.slice(1), "suite.mjs", target];
    const running = promisify(execFile)(runtime[0]!, words, { cwd: project.path("."), env });
    onTestFinished(() => void running.child.kill("SIGKILL"));

    const { stdout } = await running.catch((error: Error & { stdout: string }) => ({
      stdout: error.stdout + error.message,
    }));

    expect(stdout.replaceAll(/^ok .*\n/gm, "")).toMatch(/^\d{3,} passed, 0 failed\n$/);
  }

  test("the suite passes in memory", () => expectSuiteToPass(":memory:"), SUITE_MS);

  test("the suite passes in a folder", () => expectSuiteToPass(`suite-${name}`), SUITE_MS);

  test("the suite passes as a client", { timeout: SUITE_MS }, async () => {
    const server = await ServerProcess.start({ dataDir: project.path(`server-${name}`) });
    onTestFinished(async () => void (await server.stop("SIGKILL")));

    await expectSuiteToPass(`kvs://127.0.0.1:${server.port}`);
  });

  test("a second process gets DISK_LOCKED until the first is killed or closes", async () => {
    const folder = `locked-${name}`;
    const first = await hold(runtime, folder);
    expect(first.outcome).toBe("open");

    expect((await hold(runtime, folder)).outcome).toBe("DISK_LOCKED");
    expect((await hold(NODE, folder)).outcome).toBe("DISK_LOCKED");
    await first.end("kill");
    const inNode = await hold(NODE, folder);
    expect(inNode.outcome).toBe("open");
    expect((await hold(runtime, folder)).outcome).toBe("DISK_LOCKED");
    await inNode.end("close");
    expect((await hold(runtime, folder)).outcome).toBe("open");
  });

  test("a process joins Node.js in a shared folder, takes over, and is joined", async () => {
    const writers = new Writers(project, `shared-${name}`);
    const owner = await writers.start();
    const heir = await writers.start(runtime, env);

    process.kill(Number(owner), "SIGKILL");

    await writers.awaitWrites(heir);
    const joined = [await writers.start(), await writers.start(runtime, env)];
    process.kill(Number(heir), "SIGKILL");
    await writers.awaitWrites(...joined);
    await writers.stop();
    await writers.expectEachWriteOnce([owner, heir]);
  });
});
