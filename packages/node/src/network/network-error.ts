import { KvsError, type NetworkErrorCode, type Outcome } from "@kvs/env";
import { isError } from "../is-error.ts";
import { explainTls } from "../tls/tls-problem.ts";

const CODES: ReadonlyMap<string, NetworkErrorCode> = new Map([
  ["EADDRINUSE", "NET_ADDRESS_IN_USE"],
  ["EACCES", "NET_DENIED"],
  ["EPERM", "NET_DENIED"],
  ["ECONNREFUSED", "NET_REFUSED"],
  ["ECONNRESET", "NET_REFUSED"],
  ["EPIPE", "NET_REFUSED"],
  ["ETIMEDOUT", "NET_TIMEOUT"],
]);

/** How OpenSSL's and Node's names of errors in certificates and handshakes begin. */
const TLS_ERROR =
  /^(ERR_TLS|ERR_SSL|ERR_OSSL|CERT_|SELF_SIGNED|DEPTH_ZERO|UNABLE_TO|HOSTNAME_|INVALID_|EPROTO)/;

const ADVICE: Readonly<Record<NetworkErrorCode, string>> = {
  NET_ADDRESS_IN_USE:
    "another process is listening on this address: stop it, or choose another port",
  NET_DENIED:
    process.platform === "win32"
      ? "permission denied: the port may be reserved (netsh int ipv4 show excludedportrange tcp); " +
        "choose another, or check the firewall"
      : "permission denied: ports below 1024 require privileges; also check the firewall",
  NET_REFUSED:
    "the connection was refused or closed by the peer: check the address and port, then try again",
  NET_UNREACHABLE: "the address is unreachable: check the host name and the network",
  NET_TIMEOUT: "timed out: the peer is slow, stopped or unreachable; try again",
  NET_TLS: "TLS failed: check the certificate, key and authority settings on both sides",
  NET_REJECTED:
    "the server responded, but rejected the connection: check the URL path, the response status and the server version",
  NET_TOO_LARGE: "the response exceeds the size limit: request less data",
};

const RETRYABLE: readonly NetworkErrorCode[] = ["NET_REFUSED", "NET_UNREACHABLE", "NET_TIMEOUT"];

/** What failed. */
export interface NetworkFault {
  /** A URL, or `host:port` of a listener. */
  readonly target: string;
  /** What is known of the effect. Default: "none". */
  readonly outcome?: Outcome;
  readonly details?: Readonly<Record<string, string | number | boolean>>;
  /** Default: as the code says. */
  readonly retryable?: boolean;
  readonly cause?: unknown;
}

/** Makes the error of one code, with the advice that belongs to it. */
export function networkError(
  code: NetworkErrorCode,
  fault: NetworkFault,
): KvsError<NetworkErrorCode> {
  const cause = isError(fault.cause) ? fault.cause.message : undefined;
  const named = fault.details?.["reason"];
  const reason =
    (cause === undefined ? "" : ` (${cause})`) +
    (named === undefined || named === cause ? "" : `; ${named}`);
  return new KvsError(code, `${fault.target}${reason}; ${ADVICE[code]}`, {
    outcome: fault.outcome ?? "none",
    retryable: fault.retryable ?? RETRYABLE.includes(code),
    details: { target: fault.target, ...fault.details },
    ...(fault.cause !== undefined && { cause: fault.cause }),
  });
}

/** Turns what node:net, node:tls, node:http or ws report into an error of the network. */
export function fromSocketError(error: unknown, fault: NetworkFault): KvsError<NetworkErrorCode> {
  if (error instanceof KvsError) return error as KvsError<NetworkErrorCode>;
  const code = codeOf(error);
  const details = code === "NET_TLS" ? { ...fault.details, ...explainTls(error) } : fault.details;
  return networkError(code, { ...fault, ...(details !== undefined && { details }), cause: error });
}

/** `NET_TLS` for a client's own certificate, key or authority that cannot be used. */
export function unusableTls(target: string, cause: unknown): KvsError<NetworkErrorCode> {
  return networkError("NET_TLS", { target, cause, details: explainTls(cause) });
}

function codeOf(error: unknown): NetworkErrorCode {
  const [first] =
    isError(error) && error.name === "AggregateError" ? (error as AggregateError).errors : [];
  if (first !== undefined) return codeOf(first);
  if (!isError(error) || !("code" in error)) return "NET_REJECTED"; // ws: a bad handshake
  const name = String(error.code);
  if (TLS_ERROR.test(name)) return "NET_TLS";
  if (name.startsWith("HPE_")) return "NET_REJECTED"; // the answer is not HTTP
  return CODES.get(name) ?? "NET_UNREACHABLE";
}
