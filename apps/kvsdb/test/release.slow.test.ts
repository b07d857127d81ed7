import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, mkdtemp, readFile, readdir, rm, stat, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { ServerProcess } from "@kvs/server-app/testing";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import { LAYERS, PRINTED, checkExampleTypes, runTwice, saveExample } from "./layer-examples.ts";

const run = promisify(execFile);
const root = join(import.meta.dirname, "..", "..", "..");
const VERSION = JSON.parse(await readFile(join(root, "package.json"), "utf8")).version;
/** What running an example in the checkout leaves in its folder. */
const LEFT_OUT = /[\\/](?:node_modules|dist|data|kvs-data|node-[123])$/;

/** Answers nothing that npm could use, and keeps what was asked for. */
const asked: string[] = [];
const registry = createServer((request, response) => {
  asked.push(request.url!);
  response.writeHead(404).end("{}");
});
/** Libraries that examples and layers name, as they lie in this checkout. */
const LIBRARIES = [
  "archive/node_modules/croner",
  "node/node_modules/tinyqueue",
  "node/node_modules/ws",
  "query/node_modules/@noble/hashes",
  "query/node_modules/decimal.js",
  "query/node_modules/re2js",
  "search/node_modules/@orama/stemmers",
  "search/node_modules/porter2",
  "search/node_modules/stemmer",
  "server/node_modules/ipaddr.js",
  "server/node_modules/jose",
  "protocol/node_modules/msgpackr",
  "protocol/node_modules/zod",
  "level/node_modules/abstract-level",
  "level/node_modules/keyv",
].map((library) => `packages/${library}`);
let folder = "";
/** A project of a user's own, into which all that a release consists of is installed. */
let user = "";

/** Under `npm run test:slow`, the release has been built already, into `RELEASE_DIR`. */
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-release-"));
  user = join(folder, "user");
  await mkdir(user);
  const [built, into] = [process.env["RELEASE_DIR"], join(folder, "release")];
  await (built === undefined
    ? run("node", ["apps/kvsdb/release/main.ts", "--dry-run", "--into", into], { cwd: root })
    : cp(built, into, { recursive: true }));

  await once(registry.listen(0, "127.0.0.1"), "listening");
  const { port } = registry.address() as AddressInfo;
  const files = await readdir(join(folder, "release"));
  // npm would build the libraries anew, for they come from folders. Ours have no scripts: see the first test.
  const options = [
    "--registry",
    `http://127.0.0.1:${port}`,
    "--fetch-retries=0",
    "--ignore-scripts",
  ];
  const packages = files.map((file) => `../release/${file}`);
  const libraries = LIBRARIES.map((library) => join(root, library));
  await run("npm", ["init", "-y"], { cwd: user });
  await run("npm", ["install", ...options, ...packages, ...libraries], { cwd: user });
}, 1_200_000);

afterAll(async () => {
  registry.close();
  await rm(folder, { recursive: true });
});

test("npm asks the registry for no package of ours, and kvsdb needs no other", async () => {
  const lock = JSON.parse(await readFile(join(user, "package-lock.json"), "utf8"));

  expect(asked.filter((path) => path.includes("kvs"))).toEqual([]);
  expect(lock.packages["node_modules/kvsdb"]).not.toHaveProperty("dependencies");
  expect(lock.packages["node_modules/kvsdb"]).not.toHaveProperty("hasInstallScript");
  expect(Object.keys(lock.packages)).toContain("node_modules/@kvs/wal");
});

test("the examples of the layers run in a folder of the reader's own", async () => {
  const failures: string[] = [];
  let count = 0;
  for (const layer of await readdir(join(user, "node_modules", "@kvs"))) {
    if (layer in PRINTED) continue; // the tests of kvsdb's layers run these, twice
    const readme = await readFile(join(user, "node_modules", "@kvs", layer, "README.md"), "utf8");
    for (const [, example] of readme.matchAll(/^```ts\n(.*?)^```$/gms)) {
      if (count++ % fixtureSize(4, 1) !== 0) continue;
      const own = join(user, `${layer}-${count}`);
      await mkdir(own);
      await writeFile(join(own, "example.mts"), example!);
      const { stderr } = await run("node", ["--no-warnings", "example.mts"], { cwd: own }).catch(
        (error: { stderr: string }) => error,
      );
      if (stderr !== "") failures.push(`${layer}: ${stderr}`);
    }
  }

  expect(failures).toEqual([]);
  expect(count).toBeGreaterThan(14);
});

describe("a project that has installed only kvsdb", () => {
  let own = "";
  const saveExampleOf = (layer: string): Promise<string> =>
    saveExample(join(user, "node_modules", "@kvs", layer, "README.md"), join(own, layer));

  // A copy of the installed package takes less time than another installation.
  beforeAll(async () => {
    own = join(folder, "layers");
    const kvsdb = join("node_modules", "kvsdb");
    await cp(join(user, kvsdb), join(own, kvsdb), { recursive: true });
  });

  test.for(LAYERS)("the example of %s finds the data of its first run", async (layer) => {
    expect(await runTwice(await saveExampleOf(layer))).toEqual(PRINTED[layer]);
  });

  test("the examples of the layers compile under strict", async () => {
    expect(await checkExampleTypes(await Promise.all(LAYERS.map(saveExampleOf)), own)).toBe("");
  });

  test.for([
    ["env", []],
    ["wal", ["codec", "wal"]],
    ["pager", ["codec", "pager"]],
    ["btree", ["codec", "pager", "btree"]],
    ["txn", ["codec", "wal", "pager", "btree", "txn"]],
    ["raft", ["codec", "wal", "raft"]],
  ] as const)("an import of kvsdb/%s loads only the environment and %j", async ([layer, below]) => {
    const code = `import { registerHooks } from "node:module";
      registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
      await import("kvsdb/${layer}");`;

    const { stdout } = await run("node", ["--input-type=module", "-e", code], { cwd: own });

    const files = stdout.split("\n").filter((url) => url.startsWith("file:"));
    const texts = await Promise.all(files.map((url) => readFile(new URL(url), "utf8")));
    // The bundler begins the code of each source with a comment that names the source.
    const sources = texts
      .join("\n")
      .matchAll(/^\/\/ (?:\S*\/)?(?:node_modules|packages|apps)\/([^/]+)/gm);
    const loaded = new Set(Array.from(sources, ([, name]) => name));
    expect(loaded).toEqual(new Set(["env", "node", "tinyqueue", "ws", ...below]));
  });

  test.for([
    ["import", [], '(await import("kvsdb/raft/testing"))'],
    ["require", [], 'require("kvsdb/raft/testing")'],
    [
      "require without ES modules",
      ["--no-experimental-require-module"],
      'require("kvsdb/raft/testing")',
    ],
  ] as const)(
    "kvsdb/raft/testing finds an incomplete snapshot, with %s",
    async ([, flags, load]) => {
      const code = `(async () => {
      const { simulateService, stateMachineConformance } = ${load};
      const createMachine = (_, total = 0) =>
        ({ apply: (amount) => (total += amount), snapshot: () => 0, restore: () => undefined });
      const error = await simulateService({ createMachine, createCommand: () => 1 }).catch((each) => each);
      console.log(typeof stateMachineConformance, error.message);
    })()`;

      const { stdout } = await run("node", [...flags, "-e", code], { cwd: own });

      expect(stdout).toMatch(/^function Seed \d+: .*the snapshot is incomplete/s);
    },
  );

  test("a second process is refused the folder of each layer, until the first has closed it", async () => {
    await writeFile(
      join(own, "hold.cjs"),
      `const { execFileSync } = require("node:child_process");
      const { InProcessHub, openReplica } = require("kvsdb/raft");
      const opens = [
        () => require("kvsdb/wal").openWal("held/wal"),
        () => require("kvsdb/pager").openPager("held/pager"),
        () => require("kvsdb/btree").openBTree("held/btree"),
        () => require("kvsdb/txn").openStore("held/txn"),
        () => openReplica("held/raft", { self: 1, members: [1, 2], network: new InProcessHub() }),
      ];
      const tryOpen = (open) => open().then((part) => part.close()).then(() => "opened", (error) => error.code);
      const second = () => execFileSync(process.execPath, [__filename, "second"], { stdio: "inherit" });
      (async () => {
        if (process.argv[2] === "second") return console.log(...new Set(await Promise.all(opens.map(tryOpen))));
        const parts = await Promise.all(opens.map((open) => open()));
        second();
        for (const part of parts) await part[Symbol.asyncDispose]();
        second();
      })();`,
    );

    const { stdout } = await run("node", ["hold.cjs"], { cwd: own });

    expect(stdout).toBe("DISK_LOCKED\nopened\n");
  });
});

test.for([
  ["acme", '"acme" is no scope; write @ and'],
  ["@Acme", '"@Acme" is no scope'],
  ["@acme/wal", '"@acme/wal" is no scope'],
  ["", '"" is no scope'],
  ["@kvs", "the scope @kvs belongs to others"],
] as const)("the scope %j is refused before anything is removed", async ([scope, message]) => {
  const into = join(folder, "release");
  const words = ["apps/kvsdb/release/main.ts", "--dry-run", "--scope", scope, "--into", into];

  const { code, stderr } = await run("node", words, { cwd: root }).catch((error) => error);

  expect([code, stderr]).toEqual([1, expect.stringContaining(message)]);
  expect(await readdir(into)).toContain(`kvsdb-${VERSION}.tgz`);
});

const PROGRAM = `
interface Person { name: string; born: number }
const db: Database = await open("./data");
await db.collection<Person>("people").insert({ name: "Grace", born: 1906 });
const found = await db.collection<Person>("people").find({ filter: { born: { $gte: 1900 } } }).toArray();
await db.close();
const level = new Level<string, number>("./level", { valueEncoding: "json" });
await level.put("a", 1);
const value: number | undefined = await level.get("a");
await level.close();
const failure = await connect("kvs://127.0.0.1:1").catch((error: unknown) => error);
const code = failure instanceof KvsError ? failure.code : "none";
export const seen = [found.map(({ name }) => name), value, code, typeof KvsKeyv].join(" ");
console.log(seen);
`;

test("a program imports it, with types for each way to find modules", async () => {
  await writeFile(
    join(user, "try.mts"),
    `import { connect, type Database, KvsError, open } from "kvsdb";
    import { KvsKeyv } from "kvsdb/keyv";
    import { Level } from "kvsdb/level";
    ${PROGRAM}`,
  );
  await writeFile(
    join(user, "plain.mts"),
    'import { open } from "kvsdb";\nexport const closed: Promise<void> = (await open("x")).close();\n',
  );

  const { stdout } = await run("node", ["try.mts"], { cwd: user });
  expect(stdout).toBe("Grace 1 CONNECTION_FAILED function\n");
  const node = ["--types", "node", "--typeRoots", join(root, "node_modules", "@types")];
  const check = (
    file: string,
    module: string,
    resolution: string,
    types: string[],
  ): Promise<unknown> => {
    const options = ["--module", module, "--moduleResolution", resolution, ...types];
    return run("tsc", ["--noEmit", "--strict", "--target", "es2022", ...options, file], {
      cwd: user,
    });
  };
  await check("try.mts", "nodenext", "nodenext", node);
  await check("try.mts", "esnext", "bundler", node);
  await check("plain.mts", "nodenext", "nodenext", ["--types", "", "--lib", "es2022"]);
});

test("a program requires it", async () => {
  const code = `const { KvsError, open } = require("kvsdb");
    const { Level } = require("kvsdb/level");
    open(":memory:").then((db) => db.close()).then(() => console.log(typeof KvsError, typeof Level));`;

  const { stdout } = await run("node", ["-e", code], { cwd: user });

  expect(stdout).toBe("function function\n");
});

test("pnpm, which gives a package only what it names, installs it", async () => {
  const own = join(folder, "pnpm-user");
  await mkdir(own);
  const options = ["--offline", "--store-dir", join(folder, "pnpm-store")];
  await run("pnpm", ["add", ...options, `../release/kvsdb-${VERSION}.tgz`], { cwd: own });

  const code = 'import("kvsdb/level").then(({ Level }) => console.log(typeof Level))';
  const { stdout } = await run("node", ["-e", code], { cwd: own });
  const version = await run(join(own, "node_modules", ".bin", "kvs-server"), ["--version"]);

  expect([stdout, version.stdout]).toEqual(["function\n", `${VERSION}\n`]);
});

const EXAMPLES = join(root, "examples");
/** A user's shell has nothing of the test runner that runs this file. */
const USER_VARIABLES = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(?:VITEST|NODE_ENV$|TEST$)/.test(name)),
);

/**
 * Copies an example out of the repository and installs it, with the libraries that its manifest names taken from this checkout.
 *
 * @param packages What its README installs besides.
 */
async function installExample(name: string, packages: readonly string[]): Promise<string> {
  const own = await mkdtemp(join(folder, `${name}-`));
  await cp(join(EXAMPLES, name), own, { recursive: true, filter: (path) => !LEFT_OUT.test(path) });
  const { dependencies, devDependencies } = JSON.parse(
    await readFile(join(own, "package.json"), "utf8"),
  );
  const libraries = Object.keys({ ...dependencies, ...devDependencies }).map((library) =>
    join(EXAMPLES, "node_modules", library),
  );
  await run("npm", ["install", "--offline", "--ignore-scripts", ...packages, ...libraries], {
    cwd: own,
  });
  return own;
}

/** Checks the types of an installed example, runs its tests, and returns what they print. */
async function testExample(cwd: string, ...flags: string[]): Promise<string> {
  const options = { cwd, env: { ...USER_VARIABLES, NO_COLOR: "1" } };
  try {
    await run("npm", ["run", "types"], options);
    return (await run("npm", ["test", "--", ...flags], options)).stdout;
  } catch (error) {
    throw new Error((error as { stdout: string }).stdout, { cause: error });
  }
}

/** npm installs this file's content from the repository's git URL, too. `pnpm release --versions` tries that. */
const KVSDB = `../release/kvsdb-${VERSION}.tgz`;

test("the example of an HTTP API passes its tests, starts, and stops at a signal", async () => {
  const cwd = await installExample("hono-api", [KVSDB]);
  expect(await testExample(cwd, "--test-reporter=tap")).toContain("# pass 4\n# fail 0\n");
  const server = spawn("node", ["main.ts"], { cwd, env: { ...USER_VARIABLES, PORT: "0" } });
  onTestFinished(() => void server.kill("SIGKILL"));

  const [url] = /http:\S+/.exec(String(await once(server.stdout, "data")))!;
  const { status } = await fetch(`${url}/accounts/nobody`);
  server.kill("SIGTERM");

  expect([status, await once(server, "exit")]).toEqual([404, [0, null]]);
});

test(
  "the example of a shop passes its tests, in which two releases run through a migration",
  { tags: "deep", timeout: 600_000 },
  async () => {
    const cwd = await installExample("shop", [KVSDB]);

    expect(await testExample(cwd, "--test-reporter=tap")).toContain("# pass 8\n# fail 0\n");
  },
);

test(
  "the example of an outbox passes its test, which kills it with SIGKILL",
  { tags: "deep" },
  async () => {
    const cwd = await installExample("outbox", [KVSDB]);

    expect(await testExample(cwd, "--test-reporter=tap")).toContain("# pass 1\n# fail 0\n");
  },
);

test("the example of a search passes its tests", { tags: "deep" }, async () => {
  const cwd = await installExample("search-texts", [KVSDB]);

  expect(await testExample(cwd, "--test-reporter=tap")).toContain("# pass 3\n# fail 0\n");
});

test(
  "the example of a replicated SQLite passes its tests, without the database",
  { tags: "deep" },
  async () => {
    const cwd = await installExample("replicated-sqlite", [KVSDB]);

    expect(await testExample(cwd, "--test-reporter=tap")).toContain("# pass 2\n# fail 0\n");
  },
);

describe.for(["kvsdb", "kvsdb-memory-server"])(
  "%s under the name mongodb-memory-server",
  (name) => {
    let own = "";

    beforeAll(async () => {
      own = await installExample("mongoose-vitest", [
        `mongodb-memory-server@file:../release/${name}-${VERSION}.tgz`,
        join(root, "apps/memory-server/node_modules/mongodb"),
      ]);
    });

    test("an application of mongoose passes its tests unchanged", { tags: "deep" }, async () => {
      // Vitest's own limits of 5 and 10 s are too short for a busy machine.
      const printed = await testExample(own, "--testTimeout=300000", "--hookTimeout=300000");

      expect(printed).toContain("7 passed (7)");
    });

    test("a default import gives the classes under Node.js, and the server's class under Babel or TypeScript", async () => {
      const imported = `import all from "mongodb-memory-server";
    console.log(typeof all.MongoMemoryServer.create, typeof all.MongoMemoryReplSet.create, typeof all.default.create);`;
      const compiled = `const all = require("mongodb-memory-server");
    console.log(all.__esModule, all.default === all.MongoMemoryServer);`;
      const print = async (...words: string[]): Promise<string> =>
        (await run("node", words, { cwd: own })).stdout;

      expect(await print("--input-type=module", "-e", imported)).toBe(
        "function function function\n",
      );
      expect(await print("-e", compiled)).toBe("true true\n");
      expect(await print("--no-experimental-require-module", "-e", compiled)).toBe("true true\n");
    });

    test("it serves the official driver", async () => {
      const readme = await readFile(
        join(user, "node_modules/kvsdb-memory-server/README.md"),
        "utf8",
      );
      const [, example] = /^```js\n(.*?)^```$/ms.exec(readme)!;
      const end = `console.log(await client.db("shop").collection("people").distinct("name", { name: /^(?:a|d)+$/i }));
    await client.close();
    await server.stop();`;
      await writeFile(join(own, "example.mjs"), example + end);
      // Jest loads neither ES modules nor `import()` by default.
      const required = `const { MongoMemoryReplSet } = require("mongodb-memory-server");
    MongoMemoryReplSet.create({ ownProcess: true, replSet: { auth: { enable: true } } }).then(async (set) => {
      const auth = { username: "mongodb-memory-server-root", password: "rootuser" };
      const client = await require("mongodb").MongoClient.connect(set.getUri(), { auth });
      console.log((await client.db().command({ hello: 1 })).setName);
      await client.close();
      await set.stop({ doCleanup: false });
    });`;

      const imported = await run("node", ["example.mjs"], { cwd: own });
      const flags = ["--no-experimental-require-module", "-e", required];
      const { stdout } = await run("node", flags, { cwd: own });

      const files = await readdir(join(own, "node_modules/mongodb-memory-server"), {
        recursive: true,
      });
      expect(files.filter((file) => /test-server-.*\.cache$/.test(file))).toHaveLength(1);
      expect([imported.stdout, imported.stderr, stdout]).toEqual(["[ 'Ada' ]\n", "", "testset\n"]);
    });
  },
);

test("the second start of its server takes the bytecode that the first has saved", async () => {
  const dist = join(user, "node_modules", "kvsdb", "dist");
  async function startAndStop(): Promise<number[]> {
    const server = await ServerProcess.start({
      dataDir: join(folder, "twice"),
      program: [join(dist, "kvs-server.js")],
    });
    expect(await server.stop()).toMatchObject({ exitCode: 0 });
    const saved = join(dist, "bytecode");
    const names = (await readdir(saved)).filter((name) => name.startsWith("server-"));
    return Promise.all(names.map(async (name) => (await stat(join(saved, name))).mtimeMs));
  }

  const written = await startAndStop();

  expect(written).not.toEqual([]);
  expect(await startAndStop()).toEqual(written);
});

test("its server has the console, which takes less than 2 MB and comes with its libraries' licences", async () => {
  const dist = join(user, "node_modules", "kvsdb", "dist");
  const server = await ServerProcess.start({
    dataDir: join(folder, "console"),
    program: [join(dist, "kvs-server.js")],
  });
  onTestFinished(async () => void (await server.stop()));

  const page = await (await fetch(`http://127.0.0.1:${server.port}/`)).text();
  const script = await fetch(
    `http://127.0.0.1:${server.port}/${/<script .*src="(.*?)"/.exec(page)![1]}`,
  );

  expect(script.status).toBe(200);
  const names = await readdir(join(dist, "console"));
  const files = await Promise.all(names.map((name) => readFile(join(dist, "console", name))));
  const unpacked = files.map((bytes, at) =>
    names[at]!.endsWith(".gz") ? gunzipSync(bytes) : bytes,
  );
  expect(Buffer.concat(unpacked).length).toBeLessThan(2_000_000);
  const licences = await readFile(join(dist, "THIRD-PARTY-LICENSES.txt"), "utf8");
  for (const library of ["preact", "@codemirror/view", "uplot", "d3-geo", "world-atlas"])
    expect(licences).toContain(`\n${library} `);
});

test("no module of its server is wrapped for loading late, which makes variables of constants", async () => {
  const code = await readFile(join(user, "node_modules", "kvsdb", "dist", "server.cjs"), "latin1");

  expect(/^const DOCUMENT_MAX_BYTES = /m.test(code)).toBe(true);
  expect(code.match(/^var init_\w+/gm)).toBeNull();
});

test("the library in CommonJS repeats no module of the server's script", async () => {
  const modulesOf = async (file: string): Promise<Set<string>> => {
    const code = await readFile(join(user, "node_modules", "kvsdb", "dist", file), "latin1");
    return new Set(code.match(/^\/\/ \S*packages\/\S+\.ts$/gm));
  };

  const [library, server] = [await modulesOf("library.cjs"), await modulesOf("server.cjs")];

  expect(Math.min(library.size, server.size)).toBeGreaterThan(0);
  expect([...library].filter((module) => server.has(module))).toEqual([]);
});

test("its programs start on every system", async () => {
  for (const program of ["kvs-server", "kvsctl"]) {
    const file = join(user, "node_modules", ".bin", program);
    const { stdout } = await run(file, ["--version"]);
    const text = await readFile(file, "utf8");

    expect(stdout).toBe(`${VERSION}\n`);
    expect(text.split("\n")[0]).toBe("#!/usr/bin/env node");
  }
});

test("messages name its programs as the reader's shell finds them", async () => {
  const options = ["kvsctl", "--url", "kvs://127.0.0.1:1", "get", "a"];

  const { stderr } = await run("npx", options, { cwd: user }).catch((error) => error);

  expect(stderr).toContain("start it with: npx kvs-server\n");
});
