import { spawnSync } from "node:child_process";
import { cp, readdir } from "node:fs/promises";
import { join } from "node:path";
import { ServerProcess } from "@kvs/server-app/testing";
import { build } from "esbuild";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Site, UserProject } from "../src/user-project.ts";

let project: UserProject;
let server: ServerProcess;
/** Tells the programs where the server is. */
let variables: object;

beforeAll(async () => {
  project = await UserProject.create(join(import.meta.dirname, "fixtures"));
  server = await ServerProcess.start({ dataDir: project.path("server-data") });
  variables = { SERVER_URL: `kvs://127.0.0.1:${server.port}` };
});

afterAll(async () => {
  await server.stop();
  await project.remove();
});

test("two copies of the package share a store, errors and values; another version is refused", async () => {
  for (const copy of ["second", "newer"]) {
    const into = project.path(`node_modules/${copy}`);
    await cp(project.path("node_modules/kvsdb"), into, { recursive: true });
  }
  for (const file of await readdir(project.path("node_modules/newer/dist"))) {
    if (file.endsWith(".js"))
      await project.edit(`node_modules/newer/dist/${file}`, '"kvsdb ', '"kvsdb 9');
  }

  const printed = await project.node("copies", ["--test-reporter=tap", "copies.mjs"], variables);

  expect(printed).toContain("# pass 5\n# fail 0\n");
});

test("the compiler knows the codes of errors, and takes other codes of the type string", async () => {
  // Under this name the repository's own compiler would read it, where the package is not built.
  await cp(project.path("compiler/codes.mts.txt"), project.path("compiler/codes.mts"));
  const options = ["--noEmit", "--strict", "--ignoreConfig", "--module", "nodenext", "--types", ""];

  const { stdout, status } = spawnSync("tsc", [...options, project.path("compiler/codes.mts")]);

  expect([String(stdout), status]).toEqual(["", 0]);
});

test.each([
  { format: "esm", minify: false, outfile: "bundle.mjs" },
  { format: "cjs", minify: true, outfile: "bundle.cjs" },
] as const)("a bundle of esbuild in the format $format opens and connects", async (options) => {
  const absWorkingDir = project.path("esbuild");
  const common = {
    bundle: true,
    platform: "node",
    absWorkingDir,
  } as const;

  const { warnings, metafile } = await build({
    ...common,
    ...options,
    entryPoints: ["app.js"],
    metafile: true,
  });
  const printed = await project.node("esbuild", ["--no-warnings", options.outfile], variables);

  expect(warnings).toEqual([]);
  expect(printed).toBe("Grace DUPLICATE_ID\nGrace DUPLICATE_ID\nlevel\n");
  expect(Object.keys(metafile.inputs).filter((file) => file.endsWith("library.cjs"))).toEqual([]);
});

test("Jest loads it without flags, also under fake timers", async () => {
  const jest = [UserProject.tool("jest/bin/jest.js"), "--runInBand", "--no-watchman", "--no-cache"];

  // The time limit of a test is no matter of this one, and a busy machine would exceed the default.
  const printed = await project.node("jest", [...jest, "--testTimeout=200000"], variables);

  expect(printed).toMatch(/^Tests: +12 passed, 12 total$/m);
});

test("vitest's fake timers do not hold it up", async () => {
  const vitest = [UserProject.tool("vitest/vitest.mjs"), "run", "--maxWorkers=1", "--root=."];

  const printed = await project.node("vitest", [...vitest, "--testTimeout=200000"], variables);

  expect(printed).toMatch(/^ +Tests +6 passed \(6\)$/m);
});

test("Vite evaluates the module that opens it again after an edit", async () => {
  await using site = await project.serve("vite", ["server.js"]);
  expect(await site.text("/")).toBe("first edition, visit 1");

  await project.edit("vite/db.js", "first edition", "second edition");

  await expect.poll(() => site.text("/edition")).not.toBe("first edition");
  expect(await site.text("/")).toBe("second edition, visit 2");
});

describe("a page and a route of Next.js share the database", { tags: "deep" }, () => {
  const next = UserProject.tool("next/dist/bin/next");
  const listen = ["--hostname", "127.0.0.1", "--port", "0"];

  /** The route stores a visit, and the page reads it. Returns how many there are. */
  async function visit(site: Site, edition: string): Promise<number> {
    const route = await site.text("/visits");
    const count = Number(route.split(" ").at(-1));
    expect(route).toBe(`${edition}: DUPLICATE_ID, ObjectId, ${count}`);
    expect(await site.text("/")).toContain(`<p>${route}</p>`);
    return count;
  }

  test("in development, also after an edit", async () => {
    await using site = await project.serve("next", [next, "dev", ...listen]);
    const before = await visit(site, "first edition");

    await project.edit("next/db.js", "first edition", "second edition");

    for (const path of ["/", "/visits?look"]) {
      await expect.poll(() => site.text(path)).not.toContain("first edition");
    }
    expect(await visit(site, "second edition")).toBe(before + 1);
  });

  test("in production", async () => {
    await project.edit("next/db.js", "first edition", "second edition");

    const printed = await project.node("next", [next, "build"]);
    await using site = await project.serve("next", [next, "start", ...listen]);

    expect(printed).not.toMatch(/warning/i);
    expect((await visit(site, "second edition")) + 1).toBe(await visit(site, "second edition"));
  });
});
