import { expect, test } from "vitest";
import { withBackups } from "./backup-world.ts";

test("the leader's window follows its uploads without another listing, and a follower has none", () =>
  withBackups({ seed: 1 }, async (backups, { leader, node, sleep }) => {
    await backups.write(3);
    await backups.untilArchived();
    const name = await leader();
    const first = (await node(name).backupOverview())!;
    await sleep(5000);
    await backups.write(3);
    await backups.untilArchived();
    const requests = backups.requestsOf(name);

    const second = (await node(name).backupOverview())!;

    expect(backups.requestsOf(name)).toBe(requests);
    expect(second).toMatchObject({ state: "ok", window: { fullBackups: { length: 1 } } });
    expect(second.window!.ranges[0]!.toMs).toBeGreaterThan(first.window!.ranges[0]!.toMs);
    expect(second.window!.ranges[0]!.toMs).toBe((await backups.checkedRanges())[0]!.toMs);
    const other = await node(name === "n1" ? "n2" : "n1").backupOverview();
    expect([other!.state, other!.window]).toEqual(["following", undefined]);
  }));

test("a target that fails keeps no caller waiting, and the last window stays", () =>
  withBackups({ seed: 1, names: ["n1"] }, async (backups, { node, sleep, environment }) => {
    await backups.untilArchived();
    const { window } = (await node("n1").backupOverview())!;
    await sleep(300_000);
    backups.faults = { lostRequests: 1 };
    const beganMs = environment.clock.monotonicMs();

    await node("n1").backupOverview();
    const tookMs = environment.clock.monotonicMs() - beganMs;
    await sleep(120_000);

    expect(tookMs).toBeLessThan(2100);
    expect(await node("n1").backupOverview()).toMatchObject({
      window: { listedMs: window!.listedMs },
      windowError: { code: expect.stringMatching(/^TARGET_/) },
    });
  }));
