/** Upgrades of a primary and its standby, node by node. */
import { expect, test } from "vitest";
import { type Sites, withSites } from "../standby/sites-world.ts";

/** Longer than a standby node and its source remember their readers, one after the other. */
const SETTLED_MS = 25_000;

test.each([
  ["the standby first", 3, ["b1", "b2", "b3", "a1", "a2", "a3"]],
  ["the primary first", 3, ["a1", "a2", "a3", "b1", "b2", "b3"]],
  [
    "the primary first, and the standby from its last node",
    3,
    ["a1", "a2", "a3", "b3", "b2", "b1"],
  ],
  ["a single server first", 1, ["a1", "b1", "b2", "b3"]],
])("format 25 waits for the last node of both sites: %s", async (_, a, order) => {
  const older = new Set(order);
  await withSites({ a, b: 3, older }, async (sites) => {
    for (const host of order) {
      await writeAndSettle(sites);
      expect(formatsOf(sites, order)).toEqual(order.map(() => 24));
      await sites.stop(host);
      older.delete(host);
      await sites.restart(host);
    }

    await sites.until(() => formatsOf(sites, order).every((format) => format === 25));
    await sites.expectPrimary("a", "b");
  });
});

test("a standby that is down does not hold format 25 back, and asks for its upgrade when it returns", async () => {
  const older = new Set(["a1", "b1"]);
  await withSites({ a: 1, b: 1, older }, async (sites) => {
    await sites.stop("b1");
    await sites.stop("a1");
    older.delete("a1");
    await sites.restart("a1");
    await sites.sleep(SETTLED_MS);

    await sites.restart("b1");

    await sites.until(() => sites.status("b1")?.state === "outdated");
    expect(sites.status("b1")!.cause).toMatch(/format 25.*upgrade this node/);
  });
});

async function writeAndSettle(sites: Sites): Promise<void> {
  await sites.sleep(SETTLED_MS);
  await sites.write("a");
  await sites.untilFollowing("b", "a");
}

function formatsOf(sites: Sites, hosts: readonly string[]): number[] {
  return hosts.map((host) => sites.node(host)!.store.format);
}
