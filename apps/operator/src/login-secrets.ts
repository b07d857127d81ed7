/**
 * The two Secrets with a cluster's logins. Every function here is pure.
 *
 *   NAME-connection     an account that reads and writes the database `default`, for applications
 *   NAME-administrator  the administrator. It also has a copy of the applications' login, which a standby needs.
 *
 * 1. A connection Secret without `APPLICATION_ANNOTATION` was made by release 0.2.0, and holds the administrator's login.
 *    Applications and standbys may depend on its rights, so it stays as it is until somebody deletes it. The
 *    administrator's Secret is a copy of it meanwhile.
 * 2. A standby has the accounts of its primary, so its Secrets get the logins from the primary's Secret.
 */
import { type Manifest, connectionOf, digestOf, namesOf, secret } from "./manifests.ts";
import type { Account, Login, Logins } from "./observed.ts";
import { GROUP, type KvsCluster } from "./resources.ts";

export const APPLICATION_ANNOTATION: string = `${GROUP}/application`;
/** The operator sets this user's password, so the name must not be one that restored data are likely to have. */
export const APPLICATION_USER = "kvs-application";
/** The keys of the applications' login in the administrator's Secret. */
export const APPLICATION_KEYS = {
  username: "application-username",
  password: "application-password",
} as const;

interface SecretOptions {
  /** The certificates that clients must trust. */
  readonly authority: string;
  /** Whether the cluster is a standby that takes its logins from `Logins.other`. */
  readonly followsOther: boolean;
}

/** The Secrets as they should be. The administrator's comes only once the connection Secret exists. */
export function loginSecrets(
  cluster: KvsCluster,
  logins: Logins,
  { authority, followsOther }: SecretOptions,
): Manifest[] {
  if (!followsOther) return secretsOf(cluster, { ...logins, other: undefined }, authority);
  return logins.other === undefined ? [] : secretsOf(cluster, logins, authority);
}

function secretsOf(
  cluster: KvsCluster,
  { connection, administrator, other: primary, newPassword }: Logins,
  authority: string,
): Manifest[] {
  const names = namesOf(cluster);
  const textsOf = (login: Login): Record<string, string> =>
    connectionOf(cluster, login, "default", authority);
  if (connection?.isAdministrator === true) {
    const texts = textsOf(primary ?? connection);
    return [names.connection, names.administrator].map((name) => secret(cluster, name, texts));
  }
  const application = primary?.application ??
    connection ?? { username: APPLICATION_USER, password: newPassword };
  const annotations = { [APPLICATION_ANNOTATION]: "true" };
  const forApplications = secret(cluster, names.connection, textsOf(application), annotations);
  if (connection === undefined) return [forApplications];
  const forAdministrator = secret(cluster, names.administrator, {
    ...textsOf(primary ?? administrator ?? { username: "admin", password: newPassword }),
    [APPLICATION_KEYS.username]: application.username,
    [APPLICATION_KEYS.password]: application.password,
  });
  return [forApplications, forAdministrator];
}

/**
 * The accounts that the database must have, and an id that changes with their logins; `undefined` while a Secret is missing.
 * The administrator comes first, because a new cluster's first account must be one.
 */
export function wantedAccounts({
  connection,
  administrator,
}: Logins): { readonly accounts: readonly Account[]; readonly id: string } | undefined {
  if (connection === undefined) return undefined;
  if (connection.isAdministrator)
    return { accounts: [accountOf(connection, "admin")], id: connection.id };
  if (administrator === undefined) return undefined;
  return {
    accounts: [accountOf(administrator, "admin"), accountOf(connection, "readWrite@default")],
    id: digestOf([administrator.id, connection.id]),
  };
}

function accountOf({ username, password }: Login, role: string): Account {
  return { username, password, role };
}
