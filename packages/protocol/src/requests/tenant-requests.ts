/** The requests that list and change tenants. */
import { type DocumentValue, decodeDocument } from "@kvs/codec";
import type { Batches } from "../executors/executor.ts";
import {
  type TenantChange,
  type TenantDescription,
  checkTenantChange,
} from "../security/tenants.ts";
import { documentAnswer } from "./operation-requests.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";
import { WITHOUT_ROLES } from "./targets.ts";

export type TenantRequest =
  // With `isOwn` the caller's tenant, with a name that tenant, and otherwise all.
  | { readonly type: "tenants"; readonly isOwn: boolean; readonly name?: string | undefined }
  | { readonly type: "changeTenant"; readonly change: TenantChange };

export interface TenantAnswers {
  /** By name. */
  readonly tenants: Batches<TenantDescription>;
  readonly changeTenant: TenantChanged;
}

/** What a change did, and what a connection string needs. */
export interface TenantChanged {
  readonly isChanged: boolean;
  /** Host and port of each member that holds data. */
  readonly hosts: readonly string[];
  /** The same for their ports for MongoDB's drivers. */
  readonly mongodbHosts: readonly string[];
  readonly isEncrypted: boolean;
}

const CHANGE_LIMITS = { maxBytes: 16 << 10, depthMax: 4 };

export const TENANT_ROWS: RequestRows<{ tenants: 73; changeTenant: 74 }> = {
  tenants: {
    code: 73,
    forTenants: ({ isOwn }) => (isOwn ? "always" : undefined),
    access: "admin",
    scope: "cluster",
    targets: [
      { scope: "server", checkedBy: WITHOUT_ROLES },
      { scope: "server", when: ({ isOwn }) => !isOwn, checkedBy: ["roles"] },
    ],
    audit: { facts: ({ name }) => ({ tenant: name }) },
    fields: 2,
    write(frame, { isOwn, name }) {
      frame.bool(isOwn);
      writeTextIfAny(frame, name);
    },
    read: (reader) => ({ type: "tenants", isOwn: reader.bool(), name: reader.textIfAny() }),
    answer: {
      type: "batches",
      elements: 1,
      write: (frame, tenant) => frame.message(tenant),
      read: (reader) => decodeDocument(reader.bytes().slice()) as unknown as TenantDescription,
    },
  },
  changeTenant: {
    code: 74,
    isWrite: true,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: {
      facts: ({ change }) => ({ tenant: change.name, change: auditedChange(change) }),
      result: ({ isChanged }) => ({ changed: isChanged ? undefined : false }),
    },
    fields: 1,
    write: (frame, { change }) => frame.document(change as unknown as DocumentValue, CHANGE_LIMITS),
    read: (reader) => ({
      type: "changeTenant",
      change: checkTenantChange(decodeDocument(reader.bytes(), CHANGE_LIMITS)),
    }),
    answer: documentAnswer(),
  },
};

/** It names each member, so that no verifier is recorded. */
function auditedChange(change: TenantChange): object {
  const { action, name, verifier, quotas, state, movedTo, adopt } = change;
  const setsPassword = verifier !== undefined || undefined;
  return { action, name, setsPassword, quotas, state, movedTo, adopt };
}
