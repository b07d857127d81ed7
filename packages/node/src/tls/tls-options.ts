import { type ClientTls, type ServerTls } from "@kvs/env";
import { constants } from "node:crypto";
import { isIP } from "node:net";
import {
  type ConnectionOptions,
  type DetailedPeerCertificate,
  type TlsOptions,
  checkServerIdentity,
} from "node:tls";
import { shownIdentity } from "./peer-identity.ts";
import { cleanPem, readCertificates, readPrivateKey, reading } from "./pem.ts";
import { readRevoked } from "./revocation-list.ts";

const MIN_VERSION = "TLSv1.2";
/** A resumed session shows no certificate, and a renegotiated one may show another. */
const ONE_FULL_HANDSHAKE: number = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

/**
 * The server's settings in Node's words.
 *
 * @throws {Error} if they are unusable, or contradict each other.
 */
export function serverTlsOptions(tls: ServerTls): TlsOptions {
  const mustIdentify = tls.requireClientCertificate ?? false;
  if (mustIdentify && tls.authority === undefined) {
    // Without an authority of its own the server would believe every public one.
    throw new Error('requireClientCertificate requires the option "authority"');
  }
  return {
    ...pemOptions(tls),
    requestCert: tls.authority !== undefined,
    rejectUnauthorized: mustIdentify,
    secureOptions: ONE_FULL_HANDSHAKE,
  };
}

/**
 * The client's settings in Node's words.
 *
 * @throws {Error} if a certificate or key is unusable.
 */
export function clientTlsOptions(tls: ClientTls = {}): ConnectionOptions {
  const { serverName: name, revoked: lists, refusalOf } = tls;
  const revoked = lists === undefined ? lists : reading("revoked", () => readRevoked(lists));
  return {
    ...pemOptions(tls),
    rejectUnauthorized: true, // whatever NODE_TLS_REJECT_UNAUTHORIZED says
    ...(name !== undefined && isIP(name) === 0 && { servername: name }), // an address cannot be announced (RFC 6066)
    checkServerIdentity: (host, certificate) => {
      const misnamed = refusalOf ? undefined : checkServerIdentity(name ?? host, certificate);
      if (misnamed !== undefined || (revoked ?? refusalOf) === undefined) return misnamed;
      const server = shownIdentity(certificate as DetailedPeerCertificate);
      if (server?.chain === undefined) return refusal("the server's certificate cannot be read");
      const isRevoked = server.chain.serials.some((serial) => revoked?.has(serial));
      return refusal(isRevoked ? "the server's certificate is revoked" : refusalOf?.(server));
    },
  };
}

function refusal(reason: string | undefined): Error | undefined {
  if (reason === undefined) return undefined;
  return Object.assign(new Error(reason), { code: "CERT_REJECTED" });
}

/** Node takes an empty text for none at all, ignores an authority that it cannot read, and goes on without. */
function pemOptions({
  authority,
  certificate,
  key,
}: Pick<ClientTls, "authority" | "certificate" | "key">): TlsOptions & ConnectionOptions {
  if (authority !== undefined) reading("authority", () => readCertificates(authority));
  if (certificate !== undefined) {
    const [own] = reading("certificate", () => readCertificates(certificate));
    reading("key", () => readPrivateKey(key ?? "", own!));
  }
  return {
    minVersion: MIN_VERSION,
    ...(authority !== undefined && { ca: cleanPem(authority) }),
    ...(certificate !== undefined && { cert: cleanPem(certificate) }),
    ...(key !== undefined && { key: cleanPem(key) }),
  };
}
