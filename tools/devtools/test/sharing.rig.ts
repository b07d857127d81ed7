/** `open(path, { shared: true })` of the packed package, in the tools that run an application in several processes or threads. */
import { once } from "node:events";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { findLibrary } from "../../toolchain/rigs.config.ts";
import { UserProject } from "../src/user-project.ts";
import { Writers } from "./writers.ts";

const PM2 = join(findLibrary("pm2", "7.0.4"), "node_modules/pm2/bin/pm2");
const NEXT = UserProject.tool("next/dist/bin/next");

let project: UserProject;

beforeAll(async () => {
  project = await UserProject.create(join(import.meta.dirname, "fixtures"));
  await project.installPacked();
  for (const file of ["next/db.js", "vite/db.js"]) {
    await project.edit(file, 'open("./data")', 'open("./data", { shared: true })');
  }
  await project.edit(
    "next/next.config.js",
    "cpus: 1",
    "cpus: 3, staticGenerationMinPagesPerWorker: 1",
  );
  await cp(project.path("next"), project.path("next-build"), { recursive: true });
  await cp(
    project.path("sharing/static-page.jsx"),
    project.path("next-build/app/static/[id]/page.jsx"),
  );
});

afterAll(() => project.remove());

test("worker threads go on when the thread that owns the folder is terminated", async () => {
  const writers = new Writers(project, "threads");
  const start = async (): Promise<{ worker: Worker; name: string }> => {
    const worker = new Worker(writers.program, { argv: [writers.folder], execArgv: [] });
    onTestFinished(async () => void (await worker.terminate()));
    const name = `thread-${worker.threadId}`;
    await writers.awaitWrites(name);
    return { worker, name };
  };
  const owner = await start();
  const others = [await start(), await start()];

  await owner.worker.terminate();

  await writers.awaitWrites(...others.map(({ name }) => name));
  await Promise.all([...others.map(({ worker }) => once(worker, "exit")), writers.stop()]);
  await writers.expectEachWriteOnce([owner.name]);
});

test.each(["forks", "threads"])(
  "three workers of vitest's pool %s share a folder",
  async (pool) => {
    const writers = new Writers(project, `vitest-${pool}`);
    const vitest = [
      UserProject.tool("vitest/vitest.mjs"),
      "run",
      "--root=.",
      "--testTimeout=200000",
    ];

    const printed = await project.node(
      "sharing/vitest",
      [...vitest, "--maxWorkers=3", `--pool=${pool}`],
      {
        SHARED_FOLDER: writers.folder,
      },
    );

    expect(printed).toMatch(/^ +Tests +3 passed \(3\)$/m);
    expect(await writers.readTotals()).toEqual({ files: 3, writes: 410 });
  },
);

test("pm2's cluster mode makes each write once through a reload and kills", async () => {
  const writers = new Writers(project, "pm2");
  // The daemon's sockets lie there, so the path must be short.
  const home = await mkdtemp(join(tmpdir(), "pm2-"));
  const pm2 = (...words: string[]): Promise<string> =>
    project.node("pm2", [PM2, ...words], { PM2_HOME: home });
  onTestFinished(async () => {
    await pm2("kill");
    await rm(home, { recursive: true });
  });
  const ended: string[] = [];
  /** Waits until two workers write that have not ended. */
  const awaitWorkers = async (): Promise<string[]> => {
    let workers: string[] = [];
    const countWorkers = async (): Promise<number> => {
      const pids = (await pm2("pid", "writer")).match(/^[1-9]\d*$/gm) ?? [];
      workers = pids.filter((pid) => !ended.includes(pid));
      return workers.length;
    };
    await expect.poll(countWorkers).toBe(2);
    await writers.awaitWrites(...workers);
    return workers;
  };
  const patience = ["--wait-ready", "--listen-timeout", "200000", "--kill-timeout", "200000"];
  await pm2("start", writers.program, "-i", "2", ...patience, "--", writers.folder);
  ended.push(...(await awaitWorkers()));

  await pm2("reload", "writer");
  // One of the two is the owner.
  const killed = await awaitWorkers();
  for (const pid of killed) {
    process.kill(Number(pid), "SIGKILL");
    ended.push(pid);
    await awaitWorkers();
  }

  await pm2("stop", "writer");
  await writers.expectEachWriteOnce(killed);
});

test("Vite reloads the module that has joined another process, and then takes over", async () => {
  const writers = new Writers(project, "vite");
  const owner = await writers.start();
  await using site = await project.serve("vite", ["server.js"]);
  expect(await site.text("/")).toBe("first edition, visit 1");

  await project.edit("vite/db.js", "first edition", "second edition");

  await expect.poll(() => site.text("/edition")).not.toBe("first edition");
  expect(await site.text("/")).toBe("second edition, visit 2");
  process.kill(Number(owner), "SIGKILL");
  expect(await site.text("/")).toBe("second edition, visit 3");
  await writers.expectEachWriteOnce([owner]);
});

test("next dev owns the folder through an edit, while another process writes", async () => {
  const writers = new Writers(project, "next");
  let writer: string;
  {
    await using site = await project.serve("next", [NEXT, "dev", "-H", "127.0.0.1", "-p", "0"]);
    expect(await site.text("/visits")).toBe("first edition: DUPLICATE_ID, ObjectId, 1");
    writer = await writers.start();

    await project.edit("next/db.js", "first edition", "second edition");

    await expect.poll(() => site.text("/visits?look")).not.toContain("first edition");
    expect(await site.text("/visits")).toBe("second edition: DUPLICATE_ID, ObjectId, 2");
    expect(await site.text("/")).toContain("<p>second edition: DUPLICATE_ID, ObjectId, 2</p>");
  }
  await writers.awaitWrites(writer);
  await writers.stop();
  await writers.expectEachWriteOnce();
});

test("next build renders pages that write in several workers", async () => {
  const printed = await project.node("next-build", [NEXT, "build"]);

  const totals = Object.entries(await new Writers(project, "next-build").readTotals());
  const totalsOf = (kind: string): number[] =>
    totals.filter(([name]) => name.startsWith(kind)).map(([, total]) => total);
  expect(printed).not.toMatch(/warning/i);
  expect(totalsOf("page-")).toEqual([1, 1, 1, 1, 1, 1]);
  expect(totalsOf("process-").length).toBeGreaterThan(1);
});
