import { type WatchedKeys } from "@kvs/query/engine/internal";
import { type TenantRecord } from "../accounts/tenant-rows.ts";
import { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";

/**
 * The drop of a tenant, and the restore that replaces its data, each begin with a commit that only changes its record. From that
 * commit on the tenant cannot be restored, so `kvsctl backup log` must offer the version before it.
 */
export const TENANT_ACCIDENTS: WatchedKeys = {
  database: CLUSTER_DATABASE,
  describe(key, readValue) {
    if (!Array.isArray(key) || key[0] !== "tenants") return undefined;
    const { name, state, move } = readValue() as TenantRecord;
    if (state !== "dropping" && move?.phase !== "restoring") return undefined;
    return { kind: state === "dropping" ? "drop" : "replace", name: `tenant ${name}`, count: 0 };
  },
};
