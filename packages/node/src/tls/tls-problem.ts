import { isError } from "../is-error.ts";
import { isTlsSocket } from "./peer-identity.ts";

/** The header in which a listener says why it refuses a connection. */
export const REASON_HEADER = "kvs-refusal";

const UNKNOWN_AUTHORITY = "is not signed by a known authority";

/** What OpenSSL's codes say about a certificate: "X509 certificate error codes", nodejs.org/api/tls.html. */
const PROBLEMS: ReadonlyMap<string, string> = new Map([
  ["CERT_HAS_EXPIRED", "has expired"],
  ["CERT_NOT_YET_VALID", "is not valid yet; check the clocks of both machines"],
  ["INVALID_PURPOSE", "is not valid for this purpose (extended key usage)"],
  ["DEPTH_ZERO_SELF_SIGNED_CERT", "is self-signed, not signed by a known authority"],
  ["SELF_SIGNED_CERT_IN_CHAIN", UNKNOWN_AUTHORITY],
  ["UNABLE_TO_GET_ISSUER_CERT", UNKNOWN_AUTHORITY],
  ["UNABLE_TO_GET_ISSUER_CERT_LOCALLY", UNKNOWN_AUTHORITY],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", UNKNOWN_AUTHORITY],
  ["CERT_SIGNATURE_FAILURE", UNKNOWN_AUTHORITY],
]);
/** What OpenSSL says when the answer to its first message is HTTP. */
const PLAIN_ANSWER = /wrong version number|packet length too long/;
/** Characters of a peer's text that a message shows. */
const REASON_LENGTH_MAX = 300;

/** Why the certificate that a client showed was not verified; `undefined` if it was, or if it showed none. */
export function certificateProblemOf(socket: object): string | undefined {
  if (!isTlsSocket(socket) || socket.authorized) return undefined;
  if (socket.getPeerCertificate()?.raw === undefined) return undefined;
  const code = String(socket.authorizationError);
  return `the certificate ${PROBLEMS.get(code) ?? `is not valid (${code})`}`;
}

/** Why a handshake with a server failed, as details of `NET_TLS`. */
export function explainTls(error: unknown): { reason?: string; isPlainPort?: boolean } {
  if (!isError(error)) return {};
  if (PLAIN_ANSWER.test(error.message)) {
    return { reason: "the server does not use TLS", isPlainPort: true };
  }
  const code = "code" in error ? String(error.code) : "";
  const problem = PROBLEMS.get(code);
  if (problem !== undefined) return { reason: `the server's certificate ${problem}` };
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID" && "reason" in error) {
    return {
      reason: printable(
        `the server's certificate does not match the host name: ${String(error.reason)}`,
      ),
    };
  }
  if (/protocol version|unsupported protocol/.test(error.message)) {
    return { reason: "the server does not support TLS 1.2 or later" };
  }
  return { reason: printable(error.message) };
}

/** A peer's text as one short line of ASCII, fit for a header or a terminal. */
export function printable(text: string): string {
  return text
    .trim()
    .slice(0, REASON_LENGTH_MAX)
    .replaceAll(/[^ -~]/g, "?");
}
