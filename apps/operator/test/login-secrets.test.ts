import type { V1Secret } from "@kubernetes/client-node";
import { expect, test } from "vitest";
import { textsOf } from "../src/kubernetes.ts";
import { loginSecrets, wantedAccounts } from "../src/login-secrets.ts";
import { DIGEST_ANNOTATION, connectionOf, secret } from "../src/manifests.ts";
import { loginsOf } from "../src/observe.ts";
import type { Logins } from "../src/observed.ts";
import type { KvsCluster } from "../src/resources.ts";

const CLUSTER = {
  kind: "KvsCluster",
  metadata: { name: "shop", namespace: "default", uid: "1" },
  spec: { tls: {} },
} as KvsCluster;
const ADMIN = { username: "admin", password: "of release 0.2.0" };
const OF_EARLIER_RELEASE = secret(
  CLUSTER,
  "shop-connection",
  connectionOf(CLUSTER, ADMIN, "default", "authority"),
) as V1Secret;

interface Secrets {
  connection?: V1Secret;
  administrator?: V1Secret;
  readonly other?: V1Secret;
}

function observed({ connection, administrator, other }: Secrets): Logins {
  return loginsOf(connection, administrator, other);
}

/** Applies one outdated Secret in each pass, as the operator does, until none is left. */
function settled(before: Secrets): Required<Omit<Secrets, "other">> {
  const secrets = { ...before };
  const options = { authority: "authority", followsOther: before.other !== undefined };
  for (let pass = 0; pass < 4; pass++) {
    for (const manifest of loginSecrets(CLUSTER, observed(secrets), options)) {
      const kind = manifest.metadata.name === "shop-connection" ? "connection" : "administrator";
      const digest = secrets[kind]?.metadata!.annotations![DIGEST_ANNOTATION];
      if (digest === manifest.metadata.annotations[DIGEST_ANNOTATION]) continue;
      secrets[kind] = manifest as V1Secret;
      break;
    }
  }
  return { connection: secrets.connection!, administrator: secrets.administrator! };
}

function rolesOf(secrets: Secrets): string[] | undefined {
  const accounts = wantedAccounts(observed(secrets))?.accounts;
  return accounts?.map(({ username, role }) => `${username}: ${role}`);
}

function passwordOf(given: V1Secret): string {
  return textsOf(given)!["password"]!;
}

test("a new cluster's connection Secret has an account for data, and not the administrator's password", () => {
  const secrets = settled({});

  expect(rolesOf(secrets)).toEqual(["admin: admin", "kvs-application: readWrite@default"]);
  expect(textsOf(secrets.connection)!["url"]).toMatch(/^kvss:\/\/kvs-application:/);
  expect(JSON.stringify(textsOf(secrets.connection))).not.toContain(
    passwordOf(secrets.administrator),
  );
});

test("a deleted administrator's Secret gets a new password, and applications gain no role", () => {
  const before = settled({});

  const after = settled({ connection: before.connection });

  expect(rolesOf(after)).toEqual(rolesOf(before));
  expect(after.connection).toEqual(before.connection);
  expect(wantedAccounts(observed(after))!.id).not.toBe(wantedAccounts(observed(before))!.id);
});

test("a connection Secret of release 0.2.0 keeps the administrator's login until it is deleted", () => {
  const upgraded = settled({ connection: OF_EARLIER_RELEASE });

  const replaced = settled({ administrator: upgraded.administrator });

  expect(upgraded.connection).toBe(OF_EARLIER_RELEASE);
  expect(rolesOf(upgraded)).toEqual(["admin: admin"]);
  expect(rolesOf(replaced)).toEqual(["admin: admin", "kvs-application: readWrite@default"]);
  expect(passwordOf(replaced.administrator)).toBe(ADMIN.password);
  expect(passwordOf(replaced.connection)).not.toBe(ADMIN.password);
});

test("a standby's Secrets have both logins of its primary", () => {
  const primary = settled({});

  const standby = settled({ other: primary.administrator });

  expect(standby).toEqual(primary);
});

test("a new standby of a primary from release 0.2.0 does not give applications the administrator's login", () => {
  const standby = settled({ other: OF_EARLIER_RELEASE });

  expect(passwordOf(standby.administrator)).toBe(ADMIN.password);
  expect(passwordOf(standby.connection)).not.toBe(ADMIN.password);
});

test("the primary's connection Secret is no login for a standby", () => {
  expect(observed({ other: settled({}).connection }).other).toBeUndefined();
});
