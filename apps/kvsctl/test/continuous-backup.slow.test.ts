import type { RestoredBackup } from "@kvs/archive";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { Double, ObjectId } from "@kvs/codec";
import { newMasterKeyLine } from "@kvs/node/internal";
import {
  type Database,
  type HostedDatabase,
  encodeCatalogOptions,
  hostedExecutor,
  migrate,
} from "@kvs/protocol/internal";
import { fileKeyProvider, open } from "@kvs/query";
import { beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { runKvsctl } from "./real-kvsctl.ts";
import { servedKvsctl } from "./served-kvsctl.ts";
import { resumeAdvice } from "../src/commands/restore.ts";

const { folder, run, lines, values, url } = servedKvsctl({ isBackedUp: true });

/** Small files. */
const SMALL = { segmentBytes: 1 << 20 };
const ORDERS = 2500;
const COLLATION = { locale: "en", strength: 2 } as const;
/** The collection `orders` before the accident, and the version of that moment. */
let before: Awaited<ReturnType<typeof contentOf>>;
let version = "";

/** All that a restore of a collection must bring back. */
async function contentOf(database: Database, name: string) {
  const collection = database.collection(name);
  return {
    options: (await database.collections(name))[0]?.options,
    schema: await collection.schema(),
    indexes: await collection.indexes(),
    documents: await collection.find({}, { exact: true }).toArray(),
  };
}

async function withServer<T>(body: (database: Database) => Promise<T>): Promise<T> {
  await using database = await connect(url());
  return await body(database);
}

async function failure(...words: string[]): Promise<string> {
  const { exitCode, stderr } = await run(...words);
  expect(exitCode, stderr).toBe(1);
  return stderr;
}

function scratchFolders(): string[] {
  return readdirSync(folder).filter((name) => /^kvs-(?:restore|verify)-/.test(name));
}

/** Whether a restore has recorded its version. Its store appears earlier, when a mere ping could make `killAtStall` end it. */
function isUnpacked(scratch: string): boolean {
  const note = join(folder, scratch, "restore.json");
  return existsSync(note) && "restored" in JSON.parse(readFileSync(note, "utf8"));
}

/** Runs a command over a link that carries nothing from the first chunk on that `stalls`, and kills it then. */
async function killAtStall(words: string[], stalls: (chunk: Buffer) => boolean): Promise<void> {
  const { port } = new URL(url());
  const stalled = Promise.withResolvers<void>();
  let isStalled = false;
  const link = createServer((client) => {
    const server = createConnection(Number(port), "127.0.0.1");
    client.on("data", (chunk: Buffer) => {
      isStalled ||= stalls(chunk);
      if (isStalled) stalled.resolve();
      else server.write(chunk);
    });
    client.on("error", () => undefined).on("close", () => server.destroy());
    server.pipe(client);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void link.close());
  await once(link, "listening");
  const through = `kvs://127.0.0.1:${(link.address() as AddressInfo).port}`;
  await runKvsctl([...words, "--url", through], { cwd: folder, killWhen: stalled.promise });
}

beforeAll(async () => {
  {
    await using shop = await open(join(folder, "source"), {
      ...SMALL,
      backupTo: join(folder, "target"),
    });
    await shop.createCollection("orders", { collation: COLLATION });
    const orders = shop.collection<object>("orders");
    await orders.insertMany([
      ...Array.from({ length: ORDERS - 2 }, (_, at) => ({
        _id: at,
        item: `item ${at}`,
        price: at,
      })),
      {
        _id: new ObjectId("0123456789abcdef01234567"),
        item: "exact",
        long: 5n,
        price: new Double(2),
      },
      new Map<string, unknown>([
        ["_id", "breaks the later rules"],
        ["b", 1],
        ["1", new Date(7)],
      ]),
    ]);
    await orders.createIndex({ item: 1 }, { unique: true, name: "by item" });
    await orders.createIndex(
      { price: -1, item: 1 },
      { partialFilter: { price: { $gt: 5 } }, collation: { locale: "simple" }, hidden: true },
    );
    await orders.createIndex(
      { item: "text" },
      { weights: { item: 3 }, collation: { locale: "simple" } },
    );
    await orders.createIndex({ "$**": 1 }, { wildcardProjection: { price: 1 } });
    await shop.changeCollection("orders", { validator: { price: { $gte: 0 } } });
    await orders.setSchema({ required: ["item"] }, { validationLevel: "moderate" });
    before = await contentOf(shop, "orders");
    version = String((await shop.stats()).version);
    await shop.continuousBackup!.flush();
    // A verification needs the hash, which the source records after the full backup.
    const hashes = (): string[] => readdirSync(join(folder, "target/hashes/000001"));
    await vi.waitFor(() => expect(hashes()).toHaveLength(1), { timeout: 120_000 });
  }
  // The first full backup is complete, so the accident is in the log.
  await using shop = await open(join(folder, "source"), {
    ...SMALL,
    backupTo: join(folder, "target"),
  });
  await shop.collection("orders").deleteMany({ price: { $gte: 1000 } });
  await shop.collection("orders").drop();
  await shop.kv.put("after", "the accident");
  await shop.continuousBackup!.flush();
});

test("a collection comes back into a running server with its exact values, indexes and rules", async () => {
  const words = [
    "backup",
    "restore",
    "--from",
    "target",
    "--at",
    version,
    "--collection",
    "orders",
  ];

  const [result] = await values(...words, "--into", "found", "--json");

  expect(result).toMatchObject({ collection: "found", documents: ORDERS });
  expect(await withServer((live) => contentOf(live, "found"))).toEqual(before);
  expect(await withServer(async (live) => (await live.stats()).collections)).toEqual(["found"]);
  expect(await failure(...words, "--into", "found")).toContain(
    "a restore never overwrites a collection",
  );
  expect(scratchFolders()).toEqual([]);
});

test("an interrupted restore of a collection shows nothing under its name, and resumes", async () => {
  let carried = 0;
  const words = [
    "backup",
    "restore",
    "--from",
    "target",
    "--at",
    version,
    "--collection",
    "orders",
  ];

  await killAtStall(words, (chunk) => (carried += chunk.length) >= 55_000); // after the first batches
  const left = await withServer(async (live) => {
    const names = (await live.stats()).collections.filter((name) => name !== "found");
    return { names, count: await live.collection(names[0]!).count() };
  });
  const { stderr } = await run(...words);

  expect(left).toEqual({ names: [expect.stringMatching(/^restoring-/)], count: 1000 });
  expect(stderr).toMatch(/^resuming the restore in /);
  expect(await withServer((live) => contentOf(live, "orders"))).toEqual(before);
  expect(scratchFolders()).toEqual([]);
});

test(
  "an interrupted restore is not resumed by words that mean a later moment by now",
  { tags: "deep" },
  async () => {
    const target = join(folder, "growing");
    const write = async (day: string): Promise<void> => {
      await using source = await open(join(folder, "days"), { ...SMALL, backupTo: target });
      await source.collection("days").insert({ _id: day });
      await source.continuousBackup!.flush();
    };
    await write("Monday");
    const words = ["backup", "restore", "--from", "growing", "--collection", "days", "--into"];
    const forms = { relative: ["--at", "now"], newest: [] };
    for (const [into, at] of Object.entries(forms)) {
      const earlier = scratchFolders();
      await killAtStall([...words, into, ...at], () =>
        scratchFolders().some((name) => !earlier.includes(name) && isUnpacked(name)),
      );
    }
    await write("Friday");

    for (const [into, at] of Object.entries(forms)) {
      const refusal = await failure(...words, into, ...at);
      const advised = /contains an interrupted restore .* pass --at (\S+) to resume/.exec(
        refusal,
      )![1]!;
      expect((await run(...words, into, "--at", advised)).stderr).toMatch(/^resuming the restore/);
      expect(await withServer((live) => live.collection(into).distinct("_id"))).toEqual(["Monday"]);
    }
    expect(scratchFolders()).toEqual([]);
  },
);

test("an interrupted restore into a directory is not resumed with a relative time", async () => {
  mkdirSync(join(folder, "half", "restore.partial"), { recursive: true });

  expect(
    await failure("backup", "restore", "--from", "target", "--data-dir", "half", "--at", "now"),
  ).toContain('half contains an interrupted restore, but "now" now refers to a later time');
});

test("once the newest commit is unpacked, the advice to resume names its version", () => {
  const [flags, unpacked] = [{ from: "target", dataDir: "" }, { version: 42 } as RestoredBackup];

  expect(resumeAdvice(flags, "scratch")).toMatch(/^run the command again to resume/);
  expect(resumeAdvice(flags, "scratch", unpacked)).toMatch(
    /^run the command again with --at 42 to/,
  );
});

test("the log names the accident, and the version before it restores a data directory", async () => {
  const [deletion, drop] = (await values("backup", "log", "--from", "target", "--json")) as {
    versionBefore: number;
  }[];
  await lines(
    "backup",
    "restore",
    "--from",
    "target",
    "--at",
    `${deletion!.versionBefore}`,
    "--data-dir",
    "early",
  );

  expect([deletion, drop]).toMatchObject([
    { kind: "delete", name: "default.orders", count: ORDERS - 1002 },
    { kind: "drop", name: "default.orders" },
  ]);
  await using early = await open(join(folder, "early"));
  expect(await contentOf(early, "orders")).toEqual(before);
});

test("a restore goes to the newest commit, and never into a folder with data", async () => {
  const { stderr, exitCode } = await run(
    "backup",
    "restore",
    "--from",
    "target",
    "--at",
    "0s",
    "ago",
    "--data-dir",
    "late",
  );

  expect([exitCode, stderr]).toEqual([0, expect.stringMatching(/^restoring to 2.*Z\n/)]);
  expect(await failure("backup", "restore", "--from", "target", "--data-dir", "late")).toContain(
    "is not empty",
  );
  await using late = await open(join(folder, "late"));
  expect([await late.kv.get("after"), await late.collections()]).toEqual(["the accident", []]);
});

test("verify proves the backups, and list then shows when", async () => {
  expect((await lines("backup", "list", "--from", "target")).at(-1)).toBe("last verified: never");

  const [proof] = await values(
    "backup",
    "verify",
    "--from",
    "target",
    "--scratch-dir",
    ".",
    "--json",
  );

  expect(proof).toMatchObject({
    hash: expect.stringMatching(/^[\da-f]{64}$/),
    window: { problems: [] },
  });
  expect(await values("backup", "list", "--from", "target", "--json")).toMatchObject([
    { ranges: [{ timeline: 1, isNewest: true }], gaps: [], lastProofMs: expect.any(Number) },
  ]);
  expect(scratchFolders()).toEqual([]);
});

test("a damaged object fails every command with its name, and a restore resumes once it is mended", async () => {
  cpSync(join(folder, "target"), join(folder, "damaged"), { recursive: true });
  const names = readdirSync(join(folder, "damaged"), { recursive: true, encoding: "utf8" });
  const part = names.find((name) => /^parts\/.*\/.*\//.test(name))!;
  const file = join(folder, "damaged", part);
  const restore = ["backup", "restore", "--from", "damaged", "--data-dir", "mended"];
  renameSync(file, join(folder, "part"));
  expect(await failure("backup", "list", "--from", "damaged")).toContain(`${part} is missing`);

  writeFileSync(file, readFileSync(join(folder, "part")).fill(7, 100, 110));
  const refusal = await failure("backup", "verify", "--from", "damaged", "--scratch-dir", ".");
  expect(refusal).toContain(part);
  expect(refusal).toContain("kvsctl backup take");
  expect(await failure(...restore)).toContain(part);
  renameSync(join(folder, "part"), file);

  expect(await failure(...restore, "--at", "0s ago")).toContain("now refers to a later time");
  expect(await lines(...restore)).toEqual([
    expect.stringMatching(/^restored all data into the directory mended, as of/),
  ]);
  expect(scratchFolders()).toEqual([]);
  rmSync(join(folder, "damaged"), { recursive: true });
});

test("encrypted backups need the key flags, also for a small dropped collection of another database", async () => {
  const keys = "master.keys";
  writeFileSync(join(folder, keys), `${newMasterKeyLine("one")}\n`, { mode: 0o600 });
  const encryption = { provider: fileKeyProvider(join(folder, keys)) };
  const backupTo = join(folder, "secret");
  {
    await using crm = await open(join(folder, "crm"), {
      ...SMALL,
      database: "crm",
      encryption,
      backupTo,
    });
    await crm.collection("people").insert({ _id: "ada" });
    await crm.continuousBackup!.flush();
    await crm.collection("people").drop();
    await crm.continuousBackup!.flush();
  }
  const [drop] = await values("backup", "log", "--from", "secret", "--key-file", keys, "--json");
  const at = `${(drop as { versionBefore: number }).versionBefore}`;
  const words = ["backup", "restore", "--from", "secret", "--at", at, "--collection", "people"];

  expect(await failure(...words)).toContain("--key-file");
  expect(await failure(...words, "--key-file", keys)).toContain(
    "or select another database with --database: crm",
  );
  await lines(...words, "--key-file", keys, "--database", "crm");

  expect(await values("find", "people", "--json")).toEqual([{ _id: "ada" }]);
  expect(scratchFolders()).toEqual([]);
});

test("the rules of documents come back, unless the original has got others since", async () => {
  const rules = { read: { owner: "$$user.sub", n: 5n } };
  {
    await using db = await open(join(folder, "ruled"), {
      ...SMALL,
      backupTo: join(folder, "ruled-target"),
    });
    await migrate(db, { collections: { tasks: { rules } } });
    await db.continuousBackup!.flush();
  }
  const words = ["backup", "restore", "--from", "ruled-target", "--collection", "tasks"];

  await withServer(async (live) => {
    expect((await run(...words)).stderr).toContain("the access rules are restored too");
    await run(...words, "--into", "twin");
    for (const name of ["tasks", "twin"])
      expect(await live.collections(name)).toMatchObject([
        { rules: { read: { ...rules.read, n: 5 } }, declared: { hasRules: true } },
      ]);

    await live.collection("tasks").dropRules();
    expect((await run(...words, "--into", "closed")).stderr).toContain(
      'the rules in the backup are {"read":',
    );
    expect(await live.collections("closed")).toEqual([
      { name: "closed", id: expect.any(Number), options: {} },
    ]);
  });
});

test("a collection of another database comes back without its rules", async () => {
  {
    const backupTo = join(folder, "wiki-target");
    await using db = await open(join(folder, "wiki"), { ...SMALL, database: "wiki", backupTo });
    await db.collection("pages").setRules({ read: {} });
    await db.continuousBackup!.flush();
  }

  const { stderr } = await run(
    ..."backup restore --from wiki-target --database wiki --collection pages".split(" "),
  );

  expect(await withServer((live) => live.collection("pages").rules())).toBeUndefined();
  expect(stderr).toContain('the rules in the backup are {"read":{}}');
});

test("a view comes back, and so does the order of an index with numeric fields", async () => {
  const view = { viewOn: "grid", pipeline: [{ $match: { b: 1 } }] };
  {
    await using source = await open(join(folder, "grids"), {
      ...SMALL,
      backupTo: join(folder, "shapes"),
    });
    await source.collection("grid").insertMany([
      { b: 1, 7: 2 },
      { b: 2, 7: 1 },
    ]);
    await source.collection("grid").createIndex(["b", "7"], { name: "both" });
    const request = {
      type: "createCollection",
      collection: "ones",
      options: encodeCatalogOptions(view),
    } as const;
    await hostedExecutor(source as Database as HostedDatabase).execute(request, {});
    await source.continuousBackup!.flush();
  }

  await lines("backup", "restore", "--from", "shapes", "--collection", "grid");
  const printed = await lines("backup", "restore", "--from", "shapes", "--collection", "ones");

  expect(printed[1]).toContain("is a view");
  await withServer(async (live) => {
    expect((await live.collections("ones"))[0]!.options).toEqual(view);
    // With another order of its fields, the index of this name would conflict.
    expect(await live.collection("grid").createIndex(["b", "7"], { name: "both" })).toBe("both");
  });
});

test.each(["empty", "delete"])(
  "the log names kvsctl collection %s, and the version before it has all documents",
  async (command) => {
    const documents = Array.from({ length: 20 }, (_, at) => ({ _id: `${at}` }));
    await withServer((live) => live.collection(command).insertMany(documents));
    await expect.poll(async () => (await run("backup", "list", "--from", "live")).exitCode).toBe(0);

    await lines("collection", command, command, "--yes");
    const at = await vi.waitUntil(
      async () => {
        const log = await lines("backup", "log", "--from", "live");
        return new RegExp(`default\\.${command} .*--at (\\d+)`).exec(log.join("\n"))?.[1];
      },
      { timeout: 120_000, interval: 200 },
    );

    const words = [
      "backup",
      "restore",
      "--from",
      "live",
      "--at",
      at,
      "--collection",
      command,
      "--into",
      `before-${command}`,
    ];
    expect(await values(...words, "--json")).toMatchObject([{ documents: 20 }]);
  },
);

test.each([
  ["backup restore", 2, "specify a backup file, or a backup target with --from"],
  ["backup restore a.copy --from target", 2, "not both"],
  ["backup restore s3://shop", 2, "backup target, use --from"],
  ["backup restore target", 1, "backup target, use --from"],
  ["backup restore a.copy --at 10m", 2, "a backup file can only be restored in full"],
  ["backup restore --from target --into a", 2, "need --collection"],
  ["backup restore --from target --collection a --data-dir b", 1, "b does not exist"],
  ["backup restore --from target --at yesterday", 2, '"10m ago"'],
  ["backup restore --from target --at 2020-01-01T00:00Z", 1, "choose a time from"],
  ["backup restore --from target --collection orders --into again", 1, "kvsctl backup log shows"],
  [
    "backup restore --from target --collection default.orders",
    1,
    "--database default --collection orders",
  ],
  ["backup restore --from target --url kvs://127.0.0.1:1", 2, "--url needs --collection"],
  ["backup restore --from target --timeline 5", 1, "in timeline 5 cannot be restored"],
  ["backup restore --from targt", 1, "contains no backups"],
  ["backup list", 2, "--from"],
  ["backup log --from file://target", 1, "three slashes"],
  ["backup verify --from target --scratch-dir absent", 1, "--scratch-dir"],
])("kvsctl %s ends with %i, says %j, and leaves nothing", async (command, exitCode, words) => {
  expect(await run(...command.split(" "))).toMatchObject({
    exitCode,
    stderr: expect.stringContaining(words),
  });

  expect([existsSync(join(folder, "kvs-data")), scratchFolders()]).toEqual([false, []]);
});

test("a time series comes back with its points, its retention and its indexes", async () => {
  const words = [
    "backup",
    "restore",
    "--from",
    "series-target",
    "--collection",
    "readings",
    "--json",
  ];
  const path = join(folder, "series");
  await using source = await open(path, { ...SMALL, backupTo: join(folder, "series-target") });
  const timeseries = { timeField: "at", granularity: "hours" } as const;
  await source.createCollection("readings", { timeseries, expireAfterSeconds: 2 ** 40 });
  await source.collection("readings").createIndex({ at: -1 });
  const points = [1, 2, 3].map((n) => ({ _id: "same", at: new Date(n), n }));
  await source.collection("readings").insertMany(points);
  await source.continuousBackup!.flush();

  const ending = await run(...words);

  expect(ending).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining("have already expired"),
  });
  const wanted = await contentOf(source, "readings");
  expect(await withServer((live) => contentOf(live, "readings"))).toEqual(wanted);
});
