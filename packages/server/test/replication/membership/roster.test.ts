import { expect, test } from "vitest";
import { withNodes } from "../cluster-world.ts";

test("a new leader's status marks a member that it has not heard from, until that counts as silent", async () => {
  await withNodes({}, async ({ node, leader, kill, restart, until }) => {
    const dead = await leader();

    kill(dead);

    const next = node(await leader(dead));
    const presumed = () => next.status().members.filter(({ isPresumed }) => isPresumed);
    const ofDead = () => next.status().members.find(({ name }) => name === dead)!;
    expect(presumed()).toMatchObject([{ name: dead, isActive: true }]);
    await until(() => ofDead().isActive === false);
    expect(presumed()).toEqual([]);
    await restart(dead);
    await until(() => ofDead().matchIndex! > 0);
    expect(presumed()).toEqual([]);
  });
});
