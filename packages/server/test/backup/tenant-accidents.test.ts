import { listDeletions } from "@kvs/archive/core";
import { MemoryObjectStore } from "@kvs/archive/testing";
import { expect, test } from "vitest";
import { tenantKey } from "../../src/accounts/tenant-rows.ts";
import { CLUSTER_DATABASE } from "../../src/replication/membership/membership-store.ts";
import { withBackups } from "./backup-world.ts";

test("the drop and the restore of a tenant are listed with the version before they change its record", async () => {
  const objects = new Map<string, Uint8Array>();
  await withBackups({ names: ["n1"], objects }, async (backups, { node, environment }) => {
    await backups.untilArchived();
    const { kv } = node("n1").accounts.leaderEngine().database(CLUSTER_DATABASE);
    const put = async (changes: object): Promise<number> => {
      const made = { name: "shop", id: "0123456789abcdef", createdAtMs: 1, afterVersion: 1 };
      const record = { ...made, state: "active", quotas: {}, ...changes };
      return (await kv.put(tenantKey("tenants", "shop"), record)).version;
    };

    const created = await put({});
    await put({
      state: "suspended",
      move: { phase: "restoring", attempt: 1, origin: "0123456789abcdef" },
    });
    const restored = await put({});
    await put({ state: "dropping" });
    await backups.untilArchived();

    const target = new MemoryObjectStore(environment, objects);
    const listed: unknown[] = [];
    for await (const each of listDeletions(environment, { target })) listed.push(each);
    expect(listed).toMatchObject([
      { kind: "replace", name: "tenant shop", versionBefore: created },
      { kind: "drop", name: "tenant shop", versionBefore: restored },
    ]);
  });
});
