/**
 * Writes one fixture with formats 23 and 24, or with data that later releases must correct:
 * `node make-upgrade-data.ts NAME FOLDER`. Only release 44fdce95 can write them.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { connect } from "@kvs/client";
import { newestFormat } from "@kvs/codec/internal";
import { createNodeEnvironment, fileKeyProvider, newMasterKeyLine } from "@kvs/node/internal";
import { type Database } from "@kvs/protocol";
import { open } from "@kvs/query";
import { openEngine } from "@kvs/query/engine/internal";
import { type ClusterNode } from "@kvs/server";
import { ALONE, SMALL_FILES, freePort, startNode } from "./make-data.ts";
import { PATIENCE } from "./make-later-data.ts";

/** The content of `manifest.json` in the fixture `guarded`. */
export interface GuardedManifest {
  readonly createdMs: number;
  /** The format that the store reported after each step. */
  readonly formats: readonly number[];
  /** The version at which the key `draft` had the value `first`. */
  readonly draftVersion: number;
}

/** The content of `manifest.json` in the fixture `old-geo`. */
export interface OldGeoManifest {
  readonly nodes: readonly ClusterNode[];
  readonly format: number;
}

/** Values that share pages in format 24, by key. */
export const LONG_VALUES: ReadonlyMap<string, string> = new Map(
  [1400, 2100, 4100, 5500, 70_000].map((length) => [
    `long ${length}`,
    "".padEnd(length, `${length};`),
  ]),
);
/** The value that the fixture `half-encrypted` has in plain text. */
export const PLAIN_SECRET = "written before encryption was turned on";
/** An index of a format below 19 has this point at [5, 12]. */
export const MISPLACED_POINT: object = {
  accuracy: 5,
  speed: 12,
  type: "Point",
  coordinates: [40, 40],
};

const OWNED = { owner: "$$user.sub" };

export const UPGRADE_DATA_MAKERS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  /** A program keeps a week of history, and has rules, long values and a booking. */
  async guarded(folder) {
    const path = join(folder, "data");
    const formats: number[] = [];
    const step = async <T>(act: (database: Database) => Promise<T>): Promise<T> => {
      const options = { ...SMALL_FILES, history: "7d", initialFormat: 1 }; // an option of 0.2.0
      const database = await open(path, options);
      const result = await act(database);
      await database.close();
      const opened = await openEngine(createNodeEnvironment(), { ...SMALL_FILES, path });
      formats.push(opened.store.format);
      await opened.close();
      return result;
    };

    await step(async (database) => {
      const profiles = database.collection("profiles");
      await profiles.insert({ _id: "ada", owner: "ada", plan: "free" });
      await profiles.setRules({ read: OWNED, write: OWNED, fixed: ["plan"] });
      await database.collection("posts").setRules({ read: {}, insert: OWNED, delete: false });
      await database.collection("bookings").insert({ _id: "room", guest: "ada" });
    });
    const draftVersion = await step(async (database) => {
      await database.compact({ convert: true });
      for (const [key, value] of LONG_VALUES) await database.kv.put(key, value);
      const { version } = await database.kv.put("draft", "first");
      await database.kv.put("draft", "second");
      return version;
    });
    writeManifest(folder, { createdMs: Date.now(), formats, draftVersion });
  },

  /** A server with data was restarted with a key, which left that data in plain text. */
  async "half-encrypted"(folder) {
    const keyFile = join(folder, "master.keys");
    writeFileSync(keyFile, `${newMasterKeyLine("fixture")}\n`, { mode: 0o600 });
    const options = { name: "node-1", path: join(folder, "data"), nodes: ALONE };

    const plain = await startNode(options);
    await (await plain.node.open("default")).kv.put("before", PLAIN_SECRET);
    await plain.close();

    const encrypted = await startNode({ ...options, provider: fileKeyProvider(keyFile) });
    await (await encrypted.node.open("default")).kv.put("after", true);
    await encrypted.close();
  },

  /** Three nodes could not enable format 19, so their geospatial index reads pairs first. */
  async "old-geo"(folder) {
    const real = createNodeEnvironment();
    const furtherFormats = 18 - newestFormat(real.hooks);
    const environment = { ...real, hooks: { ...real.hooks, furtherFormats } };
    const ports = [await freePort(), await freePort(), await freePort()];
    const nodes = ports.map((port, at) => ({ name: `n${at + 1}`, host: "127.0.0.1", port }));
    const running = await Promise.all(
      nodes.map(({ name }) =>
        startNode({ name, nodes, path: join(folder, "data", name), environment }),
      ),
    );

    const client = await connect(`kvs://127.0.0.1:${ports[0]}/default`, PATIENCE);
    const places = client.collection("places");
    await places.insert({ _id: "misplaced", at: MISPLACED_POINT });
    await places.insert({ _id: "plain", at: { type: "Point", coordinates: [10, 10] } });
    await places.createIndex({ at: "2dsphere" });
    await client.close();

    const commitIndex = Math.max(...running.map(({ node }) => node.status().commitIndex));
    while (running.some(({ node }) => node.status().appliedIndex < commitIndex)) await wait(20);
    writeManifest(folder, { nodes, format: running[0]!.node.store.format });
    await Promise.all(running.map((each) => each.close()));
  },
};

if (import.meta.main) await UPGRADE_DATA_MAKERS[process.argv[2]!]!(process.argv[3]!);

function writeManifest(folder: string, manifest: GuardedManifest | OldGeoManifest): void {
  writeFileSync(join(folder, "manifest.json"), JSON.stringify(manifest));
}
