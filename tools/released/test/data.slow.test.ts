import { execFile } from "node:child_process";
import { createReadStream, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { encodeDocument, encodeKey, newestFormat } from "@kvs/codec/internal";
import { type Environment } from "@kvs/env";
import { createNodeEnvironment, fileKeyProvider } from "@kvs/node";
import { type HostedDatabase } from "@kvs/protocol";
import { type OpenedStore, checkIndexes, openEngine } from "@kvs/query/engine/internal";
import { type ClusterOptions, ReplicatedNode, Server } from "@kvs/server";
import { type StoreOptions, restoreCopy } from "@kvs/txn";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { type DatabaseContent, readContent } from "../src/content.ts";
import { checkAccounts, checkFeatures, writeWithFeatures } from "../src/features.ts";
import { unpackFixture } from "../src/fixture.ts";
import { ALONE, type Manifest } from "../src/make-data.ts";
import { RELEASES } from "../src/released-program.ts";
import { environmentAt } from "./environment-at.ts";
import { KVSCTL, whoeverLeads } from "./running-nodes.ts";

let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "kvs-data-"));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

describe.each(RELEASES)("data of $name open whole", (release) => {
  const unpack = (name: string): Manifest => unpackManifest(`${release.name}/${name}`);

  test.each(["embedded", "crashed"])("in a program: %s", async (name) => {
    const manifest = unpack(name);
    const environment = environmentAt(manifest);
    const options = { path: join(folder, "data") };

    const first = await openEngine(environment, options);
    expect(first.store.format).toBe(newestFormat(environment.hooks));
    await expectAll(manifest, first.engine);
    for (const { globalId } of manifest.inDoubt) {
      await first.engine.database("default").commitPrepared(globalId);
    }
    await expectWritable(manifest, first.engine.database("default"));
    await expectSound(first);
    await first.close();

    const again = await openEngine(environment, options);
    await expectSound(again);
    const decided = await again.engine.database("default").kv.get("prepared");
    expect(decided).toBe(manifest.inDoubt.length > 0 ? "not decided" : undefined);
    await again.close();
  });

  test.each(["server", "encrypted"])("in a server: %s", async (name) => {
    const manifest = unpack(name);
    const environment = environmentAt(manifest);
    const provider = fileKeyProvider(join(folder, "master.keys"));
    const options = name === "encrypted" ? { encryption: { provider } } : {};

    const node = await openNode(environment, { path: join(folder, "data"), ...options });
    await expect.poll(() => node.store.format).toBe(newestFormat(environment.hooks));
    await expectAll(manifest, node);
    await expectRemembered(manifest, await node.open("default"));
    expect(await node.store.check()).toEqual([]);
    await node.close();

    const again = await openNode(environment, { path: join(folder, "data"), ...options });
    await expectAll(manifest, again);
    await expectWritable(manifest, await again.open("default"));
    expect(await checkIndexes(again.store)).toEqual([]);
    if (manifest.accounts !== undefined) {
      await using server = await Server.start(createNodeEnvironment(), {
        databases: again,
        port: 0,
      });
      await checkAccounts(`kvs://127.0.0.1:${server.port}/default`, manifest.accounts);
    }
    await again.close();
  });

  test("in a cluster, on each of its nodes", async () => {
    const manifest = unpack("cluster");
    const nodes = manifest.nodes!;
    const ports = new Map<number, number>();
    const environment = environmentAt(manifest, ports);
    const running = await Promise.all(
      nodes.map(async ({ name, port }) => {
        const path = join(folder, "data", name);
        const node = await openNode(environment, { path }, { nodeName: name, nodes });
        const parts = { databases: node, clusterControl: node, peers: node, nodeId: name };
        const server = await Server.start(environment, { ...parts, port: 0 });
        ports.set(port, server.port);
        return { node, server };
      }),
    );

    for (const { node } of running) {
      await whoeverLeads(() => expectAll(manifest, node));
      await expect.poll(() => node.store.format).toBe(newestFormat(environment.hooks));
      expect(await node.store.check()).toEqual([]);
      expect(await checkIndexes(node.store)).toEqual([]);
    }
    await whoeverLeads(async () => {
      const leading = running.find(({ node }) => node.status().role === "leader") ?? running[0]!;
      await expectRemembered(manifest, await leading.node.open("default"));
    });

    await Promise.all(running.map(({ server }) => server.close()));
    await Promise.all(running.map(({ node }) => node.close()));
  });

  test("restored from a copy", async () => {
    const manifest = unpack("copied");
    const environment = environmentAt(manifest);
    const path = join(folder, "restored");

    await restoreCopy(environment, createReadStream(join(folder, "data/copy")), path);

    const opened = await openEngine(environment, { path });
    await expectAll(manifest, opened.engine, { isRestored: true });
    await expectWritable(manifest, opened.engine.database("default"));
    await expectSound(opened);
    await opened.close();
  });

  test("imported from what was exported", async () => {
    const manifest = unpack("copied");
    const path = join(folder, "imported");
    const node = await openNode(createNodeEnvironment(), { path });
    const server = await Server.start(createNodeEnvironment(), { databases: node, port: 0 });
    const url = `kvs://127.0.0.1:${server.port}/default`;

    for (const file of ["people.jsonl", "values.json"]) {
      const [collection] = file.split(".");
      const words = ["--url", url, "import", collection!, join(folder, "data", file)];
      await promisify(execFile)(process.execPath, [KVSCTL, ...words]);
    }

    const { collections } = await readContent(await node.open("default"));
    const { people, values } = manifest.databases["default"]!.collections;
    const exported = withoutVersions({ people: people!, values: values! });
    expect(withoutVersions(collections)).toEqual(
      release.format === 1 ? withLongIntegers(exported) : exported,
    );
    await server.close();
    await node.close();
  });
});

/** The first release exported numbers from 2^53 on as digits alone, as later programs write a `bigint`. */
function withLongIntegers(documents: unknown): unknown {
  return JSON.parse(JSON.stringify(documents), (_name, value: unknown) => {
    const isLong = Number.isInteger(value) && !Number.isSafeInteger(value);
    return isLong ? { $bigint: String(BigInt(value as number)) } : value;
  });
}

function withoutVersions(collections: DatabaseContent["collections"]): unknown {
  const documents = Object.entries(collections) as [string, { _id: string; data: unknown }[]][];
  return documents.map(([name, each]) => [name, each.map(({ _id, data }) => ({ _id, data }))]);
}

/** Writes a fixture's files, and reads what it holds. */
function unpackManifest(name: string): Manifest {
  unpackFixture(name, folder);
  return JSON.parse(readFileSync(join(folder, "manifest.json"), "utf8")) as Manifest;
}

function openNode(
  environment: Environment,
  store: Pick<StoreOptions, "path" | "encryption">,
  cluster: ClusterOptions = { nodeName: "node-1", nodes: ALONE },
): Promise<ReplicatedNode> {
  return ReplicatedNode.open(environment, { cluster, store });
}

/** Every key, document and version is what it was when the program of the release last looked. */
async function expectAll(
  manifest: Manifest,
  provider: { open(name: string): Promise<HostedDatabase> },
  { isRestored = false } = {},
): Promise<void> {
  const contents: Record<string, DatabaseContent> = {};
  for (const name of Object.keys(manifest.databases)) {
    contents[name] = await readContent(await provider.open(name));
    if (isRestored) lowerVersions(contents[name], manifest.databases[name]!);
  }
  expect(contents).toEqual(manifest.databases);
  if (manifest.features !== undefined)
    await checkFeatures(await provider.open("default"), manifest.features);
}

/** Checks that a restore has raised each collection's versions, and takes that one amount off again. */
function lowerVersions(restored: DatabaseContent, original: DatabaseContent): void {
  type Versioned = { _version: number }[];
  for (const [name, documents] of Object.entries(restored.collections)) {
    const [raised, before] = [documents, original.collections[name]] as [Versioned, Versioned];
    if (raised.length === 0) continue;
    const shift = raised[0]!._version - before[0]!._version;
    expect(shift, name).toBeGreaterThan(2 ** 32);
    for (const document of raised) document._version -= shift;
  }
}

/** Indexes, schemas and the change log go on, and a session of the gateway remembers its write. */
async function expectWritable({ features }: Manifest, database: HostedDatabase): Promise<void> {
  if (features !== undefined) await writeWithFeatures(database, features);
}

async function expectSound({ store }: OpenedStore): Promise<void> {
  expect(await checkIndexes(store)).toEqual([]);
  expect(await store.check()).toEqual([]);
}

/** Prepared transactions wait for their decision; a write that is sent again is answered, and not executed. */
async function expectRemembered(manifest: Manifest, database: HostedDatabase): Promise<void> {
  expect(await database.inDoubt()).toEqual(manifest.inDoubt);
  for (const { key, version, session, sequence } of manifest.writes ?? []) {
    const write = { session, sequence, floor: 1, isRepeated: true };
    const options = { ifVersion: undefined, ttlMs: undefined, write };
    const answered = await database.putRaw(encodeKey(key), encodeDocument("twice"), options);
    expect({ version: answered, value: await database.kv.get(key) }).toEqual({
      version,
      value: "once",
    });
  }
}
