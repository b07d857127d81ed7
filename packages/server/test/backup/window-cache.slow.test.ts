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

test("the window is listed again after a full backup, after five minutes, and soon after a failure", () =>
  withBackups({ seed: 1, names: ["n1"] }, async (backups, { node, sleep }) => {
    await backups.untilArchived();
    let { window } = (await node("n1").backupOverview())!;
    const isListedAfter = async (pauseMs: number): Promise<unknown> => {
      await sleep(pauseMs);
      const [before, overview] = [window!.listedMs, (await node("n1").backupOverview())!];
      ({ window } = overview);
      return overview.windowError?.code ?? window!.listedMs > before;
    };

    await node("n1").takeBackup()!.next();
    expect([await isListedAfter(10), window!.fullBackups.length]).toEqual([true, 2]);
    expect([await isListedAfter(299_000), await isListedAfter(2000)]).toEqual([false, true]);
    await node("n1").takeBackup()!.next();
    backups.faults = { isRefusing: true };
    expect(await isListedAfter(10)).toBe("TARGET_DENIED");
    backups.faults = {};
    expect([await isListedAfter(9000), await isListedAfter(2000)]).toEqual(["TARGET_DENIED", true]);
  }));

test("callers share a slow listing, which a closing node cancels", () =>
  withBackups({ seed: 1, names: ["n1"] }, async (backups, { node, sleep }) => {
    await backups.untilArchived();
    await sleep(5000);
    backups.faults = { delayMs: 1e9 };
    const before = backups.requestsOf("n1");

    const overviews = [await node("n1").backupOverview(), await node("n1").backupOverview()];

    expect(overviews.map((each) => each!.window)).toEqual([undefined, undefined]);
    expect(backups.requestsOf("n1")).toBe(before + 1);
    await node("n1").close();
  }));

test("the overview has the target, the lag and the failure, and extends no range that has ended", () => {
  const objects = new Map<string, Uint8Array>();
  return withBackups({ seed: 1, names: ["n1"], objects }, async (backups, { node, sleep }) => {
    await backups.untilArchived();
    await backups.write(3, { pauseMs: 1000 });
    objects.delete([...objects.keys()].filter((name) => name.startsWith("log/")).at(-2)!);
    const { window } = (await node("n1").backupOverview())!;
    await backups.write(1, { pauseMs: 1000 });
    backups.faults = { isRefusing: true };
    await backups.write(1, { pauseMs: 0 });
    await sleep(3000);

    const overview = (await node("n1").backupOverview())!;

    expect(overview).toMatchObject({
      state: "failing",
      target: "memory://backups",
      isEncrypted: false,
      error: { code: "TARGET_DENIED", message: expect.stringMatching(/^the backup target/) },
      window,
    });
    expect([Number.isInteger(overview.lagMs), Math.round(overview.lagMs! / 1000)]).toEqual([
      true,
      3,
    ]);
    expect(window!.ranges).toMatchObject([{ isNewest: false }]);
    expect(window!.ranges[0]!.toMs).toBeLessThan(window!.listedMs - 2000);
  });
});

test("a verification by another program is in the overview and the status before the next full listing", () => {
  const objects = new Map<string, Uint8Array>();
  return withBackups({ seed: 1, names: ["n1"], objects }, async (backups, { node, sleep }) => {
    await backups.untilArchived();
    const before = (await node("n1").backupOverview())!;

    objects.set("proofs/000001/0000000000001234", new Uint8Array(1));
    await sleep(16_000);
    const after = (await node("n1").backupOverview())!;

    expect([before.lastProofMs, after.lastProofMs]).toEqual([undefined, 1234]);
    expect((await backups.status()).lastProofMs).toBe(1234);
    expect(after.window!.listedMs).toBe(before.window!.listedMs);
  });
});

test("backupOverview returns the last window and verification if the target refuses to list its proofs", () => {
  const objects = new Map<string, Uint8Array>();
  return withBackups({ seed: 1, names: ["n1"], objects }, async (backups, { node, sleep }) => {
    await backups.untilArchived();
    objects.set("proofs/000001/0000000000001234", new Uint8Array(1));
    const { window } = (await node("n1").backupOverview())!;
    await sleep(16_000); // the proofs are stale by then, but the window is not
    backups.faults = { isRefusing: true };

    const overview = await node("n1").backupOverview();

    expect(overview).toMatchObject({ lastProofMs: 1234, window: { listedMs: window!.listedMs } });
  });
});
