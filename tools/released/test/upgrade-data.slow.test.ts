import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileKeyProvider } from "@kvs/node";
import { checkIndexes, openDatabase, openEngine } from "@kvs/query/engine/internal";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { ALONE, startNode } from "../src/make-data.ts";
import { PATIENCE } from "../src/make-later-data.ts";
import {
  type GuardedManifest,
  LONG_VALUES,
  MISPLACED_POINT,
  type OldGeoManifest,
  PLAIN_SECRET,
} from "../src/make-upgrade-data.ts";
import { RELEASES } from "../src/released-program.ts";
import { environmentAt } from "./environment-at.ts";
import { openCluster } from "./open-cluster.ts";
import { temporaryFixture } from "./temporary-fixture.ts";

describe.each(RELEASES.filter(({ format }) => format === 24))(
  "in the data of $name",
  ({ name }) => {
    test("values in shared pages are unchanged, and can be replaced", async () => {
      const { database, store } = await openGuarded(name);

      for (const [key, value] of LONG_VALUES) {
        expect(await database.kv.get(key)).toBe(value);
        await database.kv.put(key, `${value}!`);
      }

      expect(await store.check()).toEqual([]);
    });

    test("rules for single operations are enforced", async () => {
      const { database } = await openGuarded(name);
      const posts = database.as({ sub: "ada" }).collection("posts");

      await posts.insert({ _id: "first", owner: "ada" });

      await expect(posts.insert({ owner: "bob" })).rejects.toThrow("FORBIDDEN");
      await expect(posts.delete("first")).rejects.toThrow("FORBIDDEN");
    });

    test("stored rules refuse a second owner, and protect a fixed field from inserts and deletes", async () => {
      const { database } = await openGuarded(name);
      const profiles = database.as({ sub: "ada" }).collection("profiles");

      await profiles.insert({ owner: "ada" });

      await expect(profiles.insert({ owner: ["ada", "bob"] })).rejects.toThrow("FORBIDDEN");
      await expect(profiles.insert({ owner: "ada", plan: "paid" })).rejects.toThrow("is fixed");
      await expect(profiles.delete("ada")).rejects.toThrow("is fixed");
    });

    test("an open without the option history keeps the stored window", async () => {
      const { path, readManifest } = temporaryFixture(`${name}/guarded`);
      const manifest = readManifest() as GuardedManifest;
      await (await openDatabase(environmentAt(manifest), path)).close();

      await using database = await openDatabase(environmentAt(manifest), path);

      expect(await database.at(manifest.draftVersion).kv.get("draft")).toBe("first");
    });

    test("a stored document's version does not match its successor", async () => {
      const { database } = await openGuarded(name);
      const bookings = database.collection("bookings");
      const { _version: ifVersion } = (await bookings.getDocument("room"))!;

      await bookings.delete("room");
      await bookings.insert({ _id: "room", guest: "bob" });

      await expect(bookings.delete("room", { ifVersion })).rejects.toThrow("VERSION_MISMATCH");
    });

    test("a store that got its key later keeps its values, and loses its plain text", async () => {
      const { path } = temporaryFixture(`${name}/half-encrypted`);
      const provider = fileKeyProvider(join(path, "../master.keys"));
      expect(filesContaining(path, PLAIN_SECRET)).not.toEqual([]);

      const running = await startNode({ name: "node-1", path, nodes: ALONE, provider });
      const { kv } = await running.node.open("default");
      const values = [await kv.get("before"), await kv.get("after")];
      await running.close();

      expect(values).toEqual([PLAIN_SECRET, true]);
      expect(filesContaining(path, PLAIN_SECRET)).toEqual([]);
    });

    test("a cluster below format 19 keeps its documents, and rebuilds its geospatial index", async () => {
      const { path, readManifest } = temporaryFixture(`${name}/old-geo`);
      const { nodes, format } = readManifest() as OldGeoManifest;

      const running = await openCluster(path, { createdMs: Date.now(), nodes });

      expect(format).toBeLessThan(19);
      for (const node of running) {
        const places = (await node.open("default")).collection("places");
        const near = () => places.find({ filter: { at: { $nearSphere: [40, 40] } } });
        const nearest = [{ _id: "misplaced", at: MISPLACED_POINT }, { _id: "plain" }];
        expect(await vi.waitFor(() => near().toArray(), PATIENCE.timeoutMs)).toMatchObject(nearest);
        // Only a rebuilt index gives the documents in order.
        const isOrdered = async (): Promise<void> =>
          expect((await near().explain()).plan).toMatchObject({
            type: "index",
            sortsDocuments: false,
          });
        await vi.waitFor(isOrdered, PATIENCE.timeoutMs);
        expect(await near().toArray()).toMatchObject(nearest);
        expect(await checkIndexes(node.store)).toEqual([]);
      }
    });
  },
);

function filesContaining(folder: string, text: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .filter((file) => readFileSync(file).includes(text));
}

async function openGuarded(release: string) {
  const { path, readManifest } = temporaryFixture(`${release}/guarded`);
  const manifest = readManifest() as GuardedManifest;
  const opened = await openEngine(environmentAt(manifest), { path });
  onTestFinished(() => opened.close());
  return { database: opened.engine.database("default"), store: opened.store, manifest };
}
