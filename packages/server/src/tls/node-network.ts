import { type ClientTls, type Environment, type Network, isKvsError } from "@kvs/env";
import { DIRECT_OPTION } from "../base/proxy-headers.ts";
import { type NetworkTls, prefixed } from "./network-tls.ts";

/**
 * The environment in which a node dials other nodes. Its connections are marked as direct. With `tls`, its `ws://` and
 * `http://` URLs get the node's TLS, and only nodes may answer.
 */
export function amongNodes(environment: Environment, tls: NetworkTls | undefined): Environment {
  const inner = environment.network;
  const network: Network = {
    listen: (options) => inner.listen(options),
    connect: (url, options) =>
      dial(tls, url, (to, more) =>
        inner.connect(to, { ...options, ...more, connectionOption: DIRECT_OPTION }),
      ),
    request: (url, options) =>
      dial(tls, url, (to, more) => inner.request(to, { ...options, ...more })),
  };
  return { ...environment, network };
}

type Open<T> = (url: string, options: { readonly tls?: ClientTls }) => Promise<T>;

function dial<T>(tls: NetworkTls | undefined, url: string, open: Open<T>): Promise<T> {
  return tls === undefined ? open(url, {}) : dialWithTls(tls, url, open);
}

/**
 * Tries TLS first. Only a port that answers in plain leads to a plain attempt, never a bad certificate. That a node
 * spoke TLS before is not remembered: the way back to `none` would lose the quorum, and an `optional` node accepts
 * plain peers anyway.
 */
async function dialWithTls<T>(tls: NetworkTls, url: string, open: Open<T>): Promise<T> {
  const { certificate, key, authority } = tls.credentials;
  const own: ClientTls = {
    certificate,
    key,
    ...(authority !== undefined && { authority }),
    refusalOf: (server) => prefixed("the server's certificate", tls.nodeProblemOf(server)),
  };
  const address = url.split("/")[2] ?? "";
  try {
    return await open(url.replace(/^(ws|http):/, "$1s:"), { tls: own });
  } catch (error) {
    if (!isKvsError(error)) throw error;
    const { reason, isPlainPort } = error.details;
    if (isPlainPort === true && !tls.isRequired) {
      tls.warn("a node does not use TLS; connecting to it without encryption", { address });
      return open(url, {});
    }
    if (reason !== undefined)
      tls.warn("could not establish a TLS connection to a node", {
        address,
        reason: String(reason),
      });
    throw error;
  }
}
