import { readRestoreWindow, restoreBackup } from "@kvs/archive/core";
import { MemoryObjectStore } from "@kvs/archive/testing";
import { type Environment } from "@kvs/env";
import { expect, test } from "vitest";
import { archiveSource } from "../../src/follow/archive-source.ts";
import { clusterBackup } from "../../src/entries/backup.ts";
import { type NodeBackupStatus, type ReplicatedNode } from "../../src/index.ts";
import { type OtherSite } from "../../src/standby/other-site.ts";
import { type Sites, type SitesOptions, withSites } from "./sites-world.ts";

/** Two sites of one node each that back up into one target. */
function sharedTarget(): SitesOptions & {
  open(host: string, environment: Environment): MemoryObjectStore;
  requestsOf(host: string): number;
} {
  const objects = new Map<string, Uint8Array>();
  const targets = new Map<string, MemoryObjectStore>();
  const open = (host: string, environment: Environment): MemoryObjectStore =>
    targets.set(host, new MemoryObjectStore(environment, objects)).get(host)!;
  return {
    a: 1,
    b: 1,
    open,
    backup: (host, environment) => clusterBackup({ target: open(host, environment) }),
    requestsOf: (host) =>
      Object.values(targets.get(host)!.requests).reduce((sum, count) => sum + count),
  };
}

function backupOf(sites: Sites, host: string): NodeBackupStatus | undefined {
  return (sites.node(host) as ReplicatedNode | undefined)?.backupStatus?.();
}

function untilArchived(sites: Sites, host: string, timeline: number): Promise<void> {
  return sites.until(() => {
    const status = backupOf(sites, host);
    const isCurrent = status?.archivedVersion === sites.status(host)?.version;
    return status?.state === "ok" && status.timeline === timeline && isCurrent;
  });
}

function fencePrimary(sites: Sites): Promise<number> {
  const { history, disks } = sites.status("b1")!;
  return sites.site("a1").fence({ timeline: history.at(-1)!.id, disks: disks! });
}

test("a standby uploads nothing, and each promotion continues the target on a new timeline", async () => {
  const options = sharedTarget();
  await withSites(options, async (sites) => {
    await untilArchived(sites, "a1", 1);
    await sites.write("a");
    expect(options.requestsOf("b1")).toBe(0);

    const { forkVersion } = await sites.promote("b1");
    await sites.expectPrimary("b", "a");
    await untilArchived(sites, "b1", 2);
    expect(backupOf(sites, "b1")!.lastGapMs).toBeDefined();
    await sites.promote("a1");
    await sites.expectPrimary("a", "b");
    await untilArchived(sites, "a1", 3);

    const target = options.open("body", sites.environment);
    const { ranges, problems } = await readRestoreWindow(sites.environment, { target });
    expect(problems).toEqual([]);
    expect(ranges.map(({ timeline }) => timeline)).toEqual([1, 2, 3]);
    expect(ranges[0]!.toVersion).toBe(forkVersion);
  });
});

test("after a forced promotion the old primary cannot write into the target, nor take it back", async () => {
  await withSites(sharedTarget(), async (sites) => {
    await untilArchived(sites, "a1", 1);
    sites.cut();
    await sites.promote("b1", true);
    await untilArchived(sites, "b1", 2);

    await sites.write("a");
    await sites.until(() => backupOf(sites, "a1")!.error?.code === "ARCHIVE_TARGET_IN_USE");

    await sites.write("b");
    await untilArchived(sites, "b1", 2);
  });
});

test("a promoted standby takes the target over after earlier switches were canceled", async () => {
  await withSites(sharedTarget(), async (sites) => {
    await untilArchived(sites, "a1", 1);
    for (let left = 2; left > 0; left--) {
      await fencePrimary(sites);
      await sites.promote("a1");
      await sites.expectPrimary("a", "b");
    }

    await sites.promote("b1");

    await sites.expectPrimary("b", "a");
    await untilArchived(sites, "b1", 2);
  });
});

test("the promoted standby of a restored copy is refused by the original's target", async () => {
  const options = sharedTarget();
  await withSites(options, async (sites) => {
    await untilArchived(sites, "a1", 1);
    await sites.until(() => backupOf(sites, "a1")!.lastFullBackupMs !== undefined);
    sites.loseDisk("b1");
    sites.loseDisk("a1");
    await sites.runOn("a1", (environment) =>
      restoreBackup(environment, { target: options.open("restore", environment), path: "data" }),
    );
    sites.dropFlag("a1");
    await sites.restart("a1");
    await sites.write("a");
    await sites.restart("b1");
    await sites.untilFollowing("b", "a");

    await sites.promote("b1", true);
    await sites.leader("b");
    await sites.until(
      () => (backupOf(sites, "b1")?.error ?? backupOf(sites, "b1")?.timeline) !== undefined,
    );

    expect(sites.status("b1")!.history).toHaveLength(3);
    expect(backupOf(sites, "b1")!.error?.code).toBe("ARCHIVE_TARGET_IN_USE");
  });
});

test("a site takes its own target back after a switch to a site that makes no backups", async () => {
  const options = sharedTarget();
  const backup: SitesOptions["backup"] = (host, environment) =>
    host === "a1" ? options.backup!(host, environment) : undefined;
  await withSites({ ...options, backup }, async (sites) => {
    await untilArchived(sites, "a1", 1);
    await sites.promote("b1");
    await sites.expectPrimary("b", "a");

    await sites.promote("a1");

    await sites.expectPrimary("a", "b");
    await untilArchived(sites, "a1", 2);
    expect(sites.status("a1")!.history).toHaveLength(3);
  });
});

test("sites that know only the target switch by a fence in its log, and the old primary follows", async () => {
  const options = sharedTarget();
  const standbyOf = (host: string, environment: Environment): OtherSite => {
    const target = options.open(`${host} reads`, environment);
    return { name: target.url, sources: () => [archiveSource(environment, { target })] };
  };
  await withSites({ ...options, standbyOf }, async (sites) => {
    await expect(sites.promote("b1")).rejects.toThrow(/does not contain a fence/);
    await sites.write("a");

    await fencePrimary(sites);

    expect(await sites.promote("b1")).toMatchObject({ isPlanned: true });
    await sites.expectPrimary("b", "a");
  });
});

/** Fences site a while it has no writer, and restarts it with one. Site b follows the target, which lacks the fence so far. */
function withFenceBeforeWriter(body: (sites: Sites) => Promise<void>): Promise<void> {
  const options = sharedTarget();
  let hasWriter = true;
  const backup: SitesOptions["backup"] = (host, environment) =>
    hasWriter ? options.backup!(host, environment) : undefined;
  const standbyOf = (host: string, environment: Environment): OtherSite | undefined => {
    if (host === "a1") return undefined;
    const target = options.open(`${host} reads`, environment);
    return { name: target.url, sources: () => [archiveSource(environment, { target })] };
  };
  return withSites({ ...options, backup, standbyOf }, async (sites) => {
    await untilArchived(sites, "a1", 1);
    hasWriter = false;
    sites.crash("a1");
    await sites.restart("a1");
    await sites.write("a");
    await fencePrimary(sites);
    hasWriter = true;
    sites.crash("a1");
    await sites.restart("a1");
    await body(sites);
  });
}

test("a leader that starts behind the fence uploads it for a standby that follows the target", () =>
  withFenceBeforeWriter(async (sites) => {
    await untilArchived(sites, "a1", 1);

    expect(await sites.promote("b1")).toMatchObject({ isPlanned: true });

    await sites.expectPrimary("b", "a");
    await untilArchived(sites, "b1", 2);
  }));

test("a leader that starts behind the fence continues the backup when the switch is canceled", () =>
  withFenceBeforeWriter(async (sites) => {
    await untilArchived(sites, "a1", 1);

    await sites.promote("a1");
    await sites.expectPrimary("a", "b");

    await untilArchived(sites, "a1", 1);
    sites.crash("a1");
    await sites.restart("a1");
    await sites.write("a");
    await untilArchived(sites, "a1", 1);
  }));

test("an old primary that no node ever followed stays fenced after a restart without its other site", async () => {
  const options = sharedTarget();
  const standbyOf = (host: string, environment: Environment): OtherSite => {
    const target = options.open(`${host} reads`, environment);
    return { name: target.url, sources: () => [archiveSource(environment, { target })] };
  };
  await withSites({ ...options, standbyOf }, async (sites) => {
    const { forkVersion } = await sites.promote("b1", true);
    await untilArchived(sites, "b1", 2);
    await sites.write("a");
    await sites.until(() => sites.status("a1")?.state === "diverged");
    await sites.sleep(1000);

    sites.crash("a1");
    sites.dropFlag("a1");
    await sites.restart("a1");

    expect(sites.status("a1")).toMatchObject({ role: "fenced", state: "diverged", forkVersion });
  });
});
