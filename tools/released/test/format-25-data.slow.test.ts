import { newestFormat } from "@kvs/codec/internal";
import { checkIndexes, openEngine } from "@kvs/query/engine/internal";
import { describe, expect, onTestFinished, test } from "vitest";
import { readContent } from "../src/content.ts";
import {
  BY_TOTAL,
  DRAFT_COUNT,
  type ShopManifest,
  type Ticket,
  type WaitingManifest,
  openTickets,
  readShop,
} from "../src/make-format-25-data.ts";
import { RELEASES } from "../src/released-program.ts";
import { environmentAt } from "./environment-at.ts";
import { openCluster } from "./open-cluster.ts";
import { whoeverLeads } from "./running-nodes.ts";
import { temporaryFixture } from "./temporary-fixture.ts";

describe.each(RELEASES.filter(({ format }) => format === 25))(
  "in the data of $name",
  ({ name }) => {
    test("rows with lengths, counts, shifted versions, jobs and schedules are unchanged", async () => {
      const { database, store, manifest } = await openShop(name);

      expect(await readShop(database)).toEqual(manifest.content);
      expect([await checkIndexes(store), await store.check()]).toEqual([[], []]);
    });

    test("a version from before a rename does not match the document that took its name", async () => {
      const { database, manifest } = await openShop(name);

      const price = await database.collection("prices").getDocument("tea");

      expect(price!._version).toBeGreaterThan(manifest.replacedVersion);
    });

    test("a saved token gives the next page", async () => {
      const { database, manifest } = await openShop(name);

      const query = { ...BY_TOTAL, after: manifest.token };
      const { documents } = await database.collection("orders").find(query).page();

      expect(documents.map(({ _id }) => _id)).toEqual(["order 17", "order 16"]);
    });

    test("a dropped collection is empty, and can be read in the past", async () => {
      const { database, manifest } = await openShop(name);

      const past = await database.at(manifest.draftsVersion).collection("drafts").find().toArray();

      expect(past).toHaveLength(DRAFT_COUNT);
      expect(await database.collection("drafts").count()).toBe(0);
    });

    test("a declared default fills a document that lacks the field", async () => {
      const { database } = await openShop(name);
      const customers = database.collection("customers");

      await customers.insert({ _id: "ada", name: "Ada" });

      expect(await customers.get("ada")).toMatchObject({ name: "Ada", plan: "free" });
    });

    test("a cluster that was still on format 24 keeps its data, and takes the newest format", async () => {
      const { path, readManifest } = temporaryFixture(`${name}/waiting`);
      const manifest = readManifest() as WaitingManifest;

      const nodes = await openCluster(path, manifest);

      expect(manifest.formats).toEqual([24, 24, 24]);
      for (const node of nodes) {
        const content = await whoeverLeads(async () => readContent(await node.open("default")));
        expect(content).toEqual(manifest.content);
        await expect
          .poll(() => node.store.format)
          .toBe(newestFormat(environmentAt(manifest).hooks));
        expect([await checkIndexes(node.store), await node.store.check()]).toEqual([[], []]);
      }
    });

    test("openService restores the snapshot with its notes, and applies the later commands", async () => {
      const { path } = temporaryFixture(`${name}/service`);
      const state = { tickets: [] as Ticket[] };

      await using service = await openTickets(path, state);
      await service.submit("d");

      const { tickets } = state;
      expect(tickets.map((ticket) => ticket.name).join("")).toBe("aabbccdd");
      expect(tickets[1]).toBe(tickets[0]);
      expect(Object.isFrozen(tickets[0])).toBe(true);
    });
  },
);

async function openShop(release: string) {
  const { path, readManifest } = temporaryFixture(`${release}/shop`);
  const manifest = readManifest() as ShopManifest;
  const opened = await openEngine(environmentAt(manifest), { path });
  onTestFinished(() => opened.close());
  return { database: opened.engine.database("default"), store: opened.store, manifest };
}
