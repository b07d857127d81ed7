import { type ConnectionTarget, parseConnectionUrl } from "@kvs/client/internal";
import { type Environment, isKvsError, withoutCode } from "@kvs/env/internal";
import { type NetworkTls, NodeSource, addressOf } from "@kvs/server/internal";
import { NO_PROXY, tlsToOtherCluster } from "./load-other-site.ts";
import { type SettingFiles, mistake } from "./settings/setting-files.ts";

/**
 * Prepares the way to each node that `--across-peers-file` names. It makes no request.
 *
 * @returns A list whose content is replaced when the file changes. The caller closes the peers that it has in the end.
 * @throws {KvsError} `CONFIG_INVALID` for a wrong URL and an unreadable file.
 */
export async function loadAcrossPeers(
  environment: Environment,
  files: SettingFiles,
  own: NetworkTls | undefined,
): Promise<readonly NodeSource[]> {
  const text = await files.read("acrossPeersFile");
  const tls = tlsToOtherCluster(own, await files.followAuthority("acrossAuthorityFile"));
  const peers: NodeSource[] = [];
  const replacePeers = (lines: string): void => {
    const next = lines.split("\n").flatMap((line, at) => {
      if (/^\s*(?:#|$)/.test(line)) return [];
      const { hosts, isEncrypted, user, password } = parseLine(line.trim(), at + 1);
      const login = user === undefined ? undefined : { user, password: password! };
      const options = { login, ...(isEncrypted && { tls }) };
      const addresses = hosts.map(({ host, port }) => addressOf(host, port));
      return addresses.map((address) => new NodeSource(environment, { ...options, address }));
    });
    // A question that is under way fails, and is asked again a second later.
    for (const earlier of peers.splice(0, peers.length, ...next)) void earlier.close();
  };
  if (text !== undefined)
    files.follow("acrossPeersFile", { text, parse: replacePeers, withdrawn: "" });
  return peers;
}

function parseLine(line: string, number: number): ConnectionTarget {
  let why = "the URL has a user but no password; use kvs://user:password@host:port";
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
