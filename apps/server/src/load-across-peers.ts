import { parseConnectionUrl } from "@kvs/client";
import { type Environment, isKvsError, withoutCode } from "@kvs/env";
import { type NetworkTls, NodeSource, addressOf } from "@kvs/server";
import { type AcrossConfig } from "./across-settings.ts";
import { NO_PROXY, tlsToOtherCluster } from "./load-other-site.ts";
import { mistake, readSetting } from "./setting-file.ts";

/**
 * Prepares the way to each node that `--across-peers-file` names. It makes no request. The caller closes them.
 *
 * @throws {KvsError} `CONFIG_INVALID` for a wrong URL and an unreadable file.
 */
export async function loadAcrossPeers(
  environment: Environment,
  config: AcrossConfig,
  own: NetworkTls | undefined,
): Promise<NodeSource[]> {
  const lines = (await readSetting(config, "acrossPeersFile"))?.split("\n") ?? [];
  const tls = tlsToOtherCluster(own, await readSetting(config, "acrossAuthorityFile"));
  return lines.flatMap((line, at) => {
    if (/^\s*(?:#|$)/.test(line)) return [];
    const { hosts, isEncrypted, user, password } = parseLine(line.trim(), at + 1);
    const login = user === undefined ? undefined : { user, password: password! };
    const options = { login, ...(isEncrypted && { tls }) };
    const addresses = hosts.map(({ host, port }) => addressOf(host, port));
    return addresses.map((address) => new NodeSource(environment, { ...options, address }));
  });
}

function parseLine(line: string, number: number): ReturnType<typeof parseConnectionUrl> {
  let why = "the user needs a password: kvs://user:password@host:port";
  try {
    const url = parseConnectionUrl(line);
    if (url.hosts[0]!.prefix !== undefined) why = NO_PROXY;
    else if (url.user === undefined || url.password !== undefined) return url;
  } catch (error) {
    if (!isKvsError(error)) throw error;
    why = withoutCode(error);
  }
  throw mistake("acrossPeersFile", `line ${number}: ${why}`);
}
