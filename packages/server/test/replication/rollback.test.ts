import { type HostedDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { withSites } from "../standby/sites-world.ts";
import { withNodes } from "./cluster-world.ts";

/** Writes the page "home". @returns Its new version. */
async function edit(app: HostedDatabase, text: string): Promise<number> {
  const pages = app.collection("pages");
  await pages.update("home", { text }, { upsert: true });
  return (await pages.getDocument("home"))!._version;
}

test("a recovered node repeats no document version that the lost majority has issued", () =>
  withNodes({}, async (world) => {
    const leader = await world.leader();
    const survivor = leader === "n1" ? "n2" : "n1";
    await edit(await world.app(leader), "shared");
    await (await world.app(survivor)).kv.get("any");
    world.crash(survivor);
    const lost = await edit(await world.app(leader), "lost");

    await world.recover(survivor, false);
    await world.restart(survivor);
    const next = await edit(await world.app(survivor), "next");
    world.crash(survivor);
    await world.restart(survivor);

    expect(next).toBeGreaterThan(lost);
    expect(await edit(await world.app(survivor), "after a restart")).toBe(next + 1);
  }));

test("a forced promotion repeats no document version that the old primary has issued", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    await edit(await sites.app("a1"), "shared");
    await sites.untilFollowing("b", "a");
    sites.cut();
    const lost = await edit(await sites.app("a1"), "lost");

    await sites.promote("b1", true);
    const next = await edit(await sites.app(await sites.leader("b")), "next");
    sites.crash("b1");
    await sites.restart("b1");

    expect(next).toBeGreaterThan(lost);
    expect(await edit(await sites.app(await sites.leader("b")), "after a restart")).toBe(next + 1);
  }));

test("a planned promotion keeps the document versions", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const before = await edit(await sites.app("a1"), "before");

    await sites.promote("b1");

    expect(await edit(await sites.app(await sites.leader("b")), "after")).toBe(before + 1);
  }));
