import { parseConnectionUrl } from "@kvs/client/internal";
import {
  type ClientTls,
  type Environment,
  isKvsError,
  isLoopback,
  withoutCode,
} from "@kvs/env/internal";
import {
  type NetworkTls,
  NodeSource,
  type OtherSite,
  type SourceLogin,
  addressOf,
  parseClusterNodes,
} from "@kvs/server/internal";
import { backupKeysOf } from "./load-backup.ts";
import { type ServerConfig } from "./settings/settings.ts";
import { STANDBY_SETTINGS, isClusterUrl } from "./settings/standby-settings.ts";
import { type SettingFiles, mistake } from "./settings/setting-files.ts";

export const NO_PROXY =
  "the URL must not have a path prefix, because nodes connect to each other directly";

export interface LoadedSite extends OtherSite {
  /** Closes the connections to a backup target. Call it after the node has closed. */
  close?(): void;
}

/**
 * Prepares the way to the site that `--standby-of` names. It makes no request.
 *
 * @throws {KvsError} `CONFIG_INVALID` for a wrong URL, an unreadable file and a missing SDK.
 */
export async function loadOtherSite(
  environment: Environment,
  config: ServerConfig,
  tls: NetworkTls | undefined,
  files: SettingFiles,
): Promise<LoadedSite | undefined> {
  const { standbyOf = "" } = config;
  if (standbyOf === "") return undefined;
  try {
    if (isClusterUrl(standbyOf)) return await loadCluster(environment, config, tls, files);
    return await loadTarget(environment, config);
  } catch (error) {
    if (!isKvsError(error, "BAD_URL", "BAD_DATABASE_NAME", "TARGET_INVALID")) throw error;
    throw mistake("standbyOf", withoutCode(error));
  }
}

async function loadTarget(environment: Environment, config: ServerConfig): Promise<LoadedSite> {
  const { PollPause, openTarget } = await import("@kvs/archive");
  const { archiveSource } = await import("@kvs/server/backup/internal");
  const target = openTarget(config.standbyOf!);
  const keyProvider = backupKeysOf(config);
  const pause = config.standbyPollInterval ? new PollPause(config.standbyPollInterval) : undefined;
  return {
    name: target.url,
    sources: () => [archiveSource(environment, { target, keyProvider, pause })],
    close: () => target.close(),
  };
}

async function loadCluster(
  environment: Environment,
  config: ServerConfig,
  own: NetworkTls | undefined,
  files: SettingFiles,
): Promise<LoadedSite> {
  const { hosts, isEncrypted, user, password } = parseConnectionUrl(config.standbyOf!);
  if (hosts[0]!.prefix !== undefined) throw mistake("standbyOf", NO_PROXY);
  const addresses = hosts.map(({ host, port }) => addressOf(host, port));
  const shared = addresses.find((address) => ownAddresses(config).includes(address));
  if (shared !== undefined) {
    throw mistake(
      "standbyOf",
      `${shared} belongs to this site; list the nodes of the other site instead`,
    );
  }
  const text = await files.read("standbySecretFile");
  const parse = (secret: string | undefined): SourceLogin | undefined =>
    loginOf(user, password, secret?.replace(/\r?\n$/, ""));
  const login =
    text === undefined ? parse(text) : files.follow("standbySecretFile", { text, parse });
  const tls = tlsToOtherCluster(own, await files.followAuthority("standbyAuthorityFile"));
  const options = { ...(login && { login }), ...(isEncrypted && { tls }) };
  return {
    name: `${isEncrypted ? "kvss" : "kvs"}://${addresses.join()}`,
    sources: () => addresses.map((address) => new NodeSource(environment, { ...options, address })),
  };
}

/** With one authority for both clusters, the node's certificate also serves where clients need one. */
export function tlsToOtherCluster(
  own: NetworkTls | undefined,
  authority: (() => string) | undefined,
): () => ClientTls {
  return () => {
    if (authority !== undefined) return { authority: authority() };
    if (own?.credentials.authority === undefined) return {};
    const { certificate, key } = own.credentials;
    return { certificate, key, authority: own.credentials.authority };
  };
}

function ownAddresses({ host, port, nodeAddress, clusterNodes, nodeName }: ServerConfig): string[] {
  const listed =
    clusterNodes === "" ? [] : parseClusterNodes(clusterNodes, nodeName || undefined).nodes;
  const hosts = isLoopback(host) ? [host, "localhost"] : [host];
  const nodes = [...listed, ...hosts.map((each) => ({ host: each, port }))];
  return [nodeAddress, ...nodes.map((node) => addressOf(node.host, node.port))];
}

function loginOf(
  user: string | undefined,
  password: string | undefined,
  secret: string | undefined,
): SourceLogin | undefined {
  if (password !== undefined && secret !== undefined) {
    throw mistake(
      "standbySecretFile",
      "the URL already contains a password; give the password in the URL or in this file, not both",
    );
  }
  if (user === undefined) return secret === undefined ? undefined : { apiKey: secret };
  if ((password ?? secret) !== undefined) return { user, password: (password ?? secret)! };
  const { path } = STANDBY_SETTINGS.standbySecretFile;
  throw mistake("standbyOf", `the user ${user} needs a password; put it in a file and set ${path}`);
}
