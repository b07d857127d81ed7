/** Upgrades of a primary and its standby, node by node. */
import { BASELINE_FORMAT, newestFormat } from "@kvs/codec/internal";
import { noTestHooks } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { type Sites, withSites } from "../standby/sites-world.ts";

/** A format that only tests know. */
const FORMAT = newestFormat(noTestHooks) + 1;
/** Longer than a standby node and its source remember their readers, one after the other. */
const SETTLED_MS = 25_000;

test.each(
  [
    ["the standby first", 3, ["b1", "b2", "b3", "a1", "a2", "a3"]],
    ["the primary first", 3, ["a1", "a2", "a3", "b1", "b2", "b3"]],
    [
      "the primary first, and the standby from its last node",
      3,
      ["a1", "a2", "a3", "b3", "b2", "b1"],
    ],
    ["a single server first", 1, ["a1", "b1", "b2", "b3"]],
  ].filter((_, at) => at % fixtureSize(3, 1) === 0) as [string, number, string[]][],
)("a new format waits for the last node of both sites: %s", async (_, a, order) => {
  const newer = new Set<string>();
  await withSites({ a, b: 3, newer }, async (sites) => {
    for (const host of order) {
      await writeAndSettle(sites);
      expect(formatsOf(sites, order)).toEqual(order.map(() => BASELINE_FORMAT));
      await sites.stop(host);
      newer.add(host);
      await sites.restart(host);
    }

    await sites.until(() => formatsOf(sites, order).every((format) => format === FORMAT));
    await sites.expectPrimary("a", "b");
  });
});

test("a standby that is down does not hold a new format back, and asks for its upgrade when it returns", async () => {
  const newer = new Set<string>();
  await withSites({ a: 1, b: 1, newer }, async (sites) => {
    await sites.stop("b1");
    await sites.stop("a1");
    newer.add("a1");
    await sites.restart("a1");
    await sites.sleep(SETTLED_MS);

    await sites.restart("b1");

    await sites.until(() => sites.status("b1")?.state === "outdated");
    expect(sites.status("b1")!.cause).toMatch(new RegExp(`format ${FORMAT}.*upgrade this node`));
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
