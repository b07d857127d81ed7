/**
 * Packs the layers under a scope, publishes them to a Verdaccio on loopback, and installs them from there.
 *
 * Nothing can be published elsewhere: that Verdaccio has no uplink, and each `npm publish` names it and reads no configuration
 * but the rig's. Installations ask it for the layers, and the user's own registry for the libraries of others.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { findLibrary } from "../../../tools/toolchain/rigs.config.ts";
import { freePorts } from "../../../tools/toolchain/rigs.services.ts";
import { entriesOf } from "../release/check-packed.ts";
import { PRINTED, checkExampleTypes, runTwice, saveExample } from "./layer-examples.ts";

const run = promisify(execFile);
const root = join(import.meta.dirname, "..", "..", "..");
const VERDACCIO = join(findLibrary("verdaccio", "6.8.0"), "node_modules/verdaccio/bin/verdaccio");
const SCOPE = "@kvs-rig";
const PACKAGES = await readdir(join(root, "packages"));

let folder = "";
let registry = "";
let verdaccio: ChildProcess | undefined;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-scope-"));
  const into = join(folder, "release");
  const release = ["apps/kvsdb/release/main.ts", "--dry-run", "--scope", SCOPE, "--into", into];
  await run("node", release, { cwd: root });
  await startRegistry();
  for (const file of await readdir(into)) await publish(join(into, file));
}, 1_200_000);

afterAll(async () => {
  if (verdaccio?.kill("SIGKILL") === true) await once(verdaccio, "exit");
  await rm(folder, { recursive: true });
});

describe.for(["npm", "pnpm"] as const)("%s", (installer) => {
  test.for(PACKAGES)("installs %s alone, with its version and changelog", async (layer) => {
    const name = `${SCOPE}/${layer}`;

    const cwd = await install(installer, [name]);

    const installed = join(cwd, "node_modules", name);
    const read = (file: string): Promise<string> => readFile(join(installed, file), "utf8");
    const imports = entriesOf(installed).map((entry) => `import "${name}${entry.slice(1)}";`);
    await run("node", ["--input-type=module", "-e", imports.join("")], { cwd });
    const source = await readFile(join(root, "packages", layer, "package.json"), "utf8");
    const { version } = JSON.parse(source);
    expect(JSON.parse(await read("package.json"))).toMatchObject({ name, version });
    expect(await read("CHANGELOG.md")).toContain(`# ${name}\n\n## ${version}\n`);
    expect(await read("README.md")).not.toMatch(/@kvs\b(?!-)|\.tgz/);
    if (!(layer in PRINTED)) return;
    const example = await saveExample(join(installed, "README.md"), cwd);
    expect(await read("README.md")).toContain(`\nnpm install ${name}\n`);
    expect(await runTwice(example)).toEqual(PRINTED[layer]);
    expect(await checkExampleTypes([example], cwd)).toBe("");
  });

  test("installs two layers that share their classes", async () => {
    const cwd = await install(installer, [`${SCOPE}/wal`, `${SCOPE}/btree`]);
    // The tree is rebuilt from the log. Both errors have one class only if the layers share those below them.
    await writeFile(
      join(cwd, "both.mts"),
      `const { openWal } = await import("${SCOPE}/wal/node");
      const { openBTree } = await import("${SCOPE}/btree/node");
      const [wal, map] = [await openWal("log"), await openBTree("map")];
      wal.append(1, Uint8Array.of(7));
      await wal.sync();
      let count = 0;
      for await (const batch of wal.scan()) {
        for (const { payload } of batch) await map.put(Uint8Array.of(++count), payload);
      }
      const classOf = (error: object): unknown => error.constructor;
      const isShared = (await openWal("log").catch(classOf)) === (await openBTree("map").catch(classOf));
      console.log(count, String(await map.get(Uint8Array.of(count))), isShared);
      await Promise.all([wal.close(), map.close()]);`,
    );

    expect(await runTwice(join(cwd, "both.mts"))).toEqual(["1 7 true\n", "2 7 true\n"]);
    expect(await checkExampleTypes(["both.mts"], cwd)).toBe("");
  });
});

async function startRegistry(): Promise<void> {
  const [port] = await freePorts(1);
  registry = `http://127.0.0.1:${port}/`;
  const config = {
    storage: join(folder, "storage"),
    uplinks: {},
    packages: { [`${SCOPE}/*`]: { access: "$all", publish: "$all" } },
    web: { enable: false },
    middlewares: { audit: { enabled: false } },
    log: { type: "stdout", level: "error" },
  };
  await writeFile(join(folder, "config.yaml"), JSON.stringify(config));
  // npm publishes only with a token. This registry takes any.
  await writeFile(join(folder, "npmrc"), `//127.0.0.1:${port}/:_authToken=made-up\n`);
  const words = [VERDACCIO, "--config", "config.yaml", "--listen", `127.0.0.1:${port}`];
  verdaccio = spawn(process.execPath, words, { cwd: folder, env: {}, stdio: "inherit" });
  await vi.waitFor(() => fetch(`${registry}-/ping`), { timeout: 120_000, interval: 200 });
}

async function publish(file: string): Promise<void> {
  const flags = [
    `--registry=${registry}`,
    `--${SCOPE}:registry=${registry}`,
    `--userconfig=${join(folder, "npmrc")}`,
    `--globalconfig=${join(folder, "no-npmrc")}`,
    "--no-update-notifier",
  ];
  const env = { PATH: process.env["PATH"], HOME: folder };
  await run("npm", ["publish", file, ...flags], { cwd: folder, env });
}

/** Installs packages into a new project, and returns its folder. */
async function install(installer: "npm" | "pnpm", names: readonly string[]): Promise<string> {
  const cwd = join(folder, [installer, ...names].join("+").replaceAll("/", "-"));
  await mkdir(cwd);
  await writeFile(join(cwd, "package.json"), "{}");
  // If a layer still asked for `@kvs`, it would fail here, and not get a stranger's code.
  await writeFile(
    join(cwd, ".npmrc"),
    `${SCOPE}:registry=${registry}\n@kvs:registry=${registry}\n`,
  );
  const words =
    installer === "npm"
      ? ["install", "--no-audit", "--prefer-offline", "--cache", join(folder, "npm-cache")]
      : [
          "add",
          "--store-dir",
          join(folder, "pnpm-store"),
          `--config.cache-dir=${folder}/pnpm-cache`,
        ];
  await run(installer, [...words, "--ignore-scripts", ...names], { cwd });
  return cwd;
}
