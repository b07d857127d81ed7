/**
 * Certificates without cryptography. A PEM text of the simulation is a few lines:
 *
 *     n1                                     the common name
 *     issuer: ca                             optional; "ca" unless said
 *     alternative: DNS:n1, IP Address:10.0.0.1    optional
 *     expires: 1700000000000                 optional; a handshake ignores it, `PeerIdentity.chain` tells it
 *
 * An authority's text is its common name, or several with ", " between them. A side believes a certificate if the
 * issuer's name is among its authorities, "ca" by default; a client also checks that the name it asked for is the common
 * name or among the alternatives. A private key is any text that is not empty, a list of revoked
 * certificates any text with their fingerprints.
 */
import { type ClientTls, type PeerIdentity, type ServerTls, type TlsCredentials } from "@kvs/env";
import { hashText } from "../trace-hash.ts";

/** Who issues certificates that do not name their issuer. */
const DEFAULT_AUTHORITY = "ca";

/** What {@link simulatedCertificate} writes. */
export interface CertificateFields {
  readonly commonName: string;
  readonly issuer?: string;
  readonly alternativeNames?: readonly string[];
  /** By the wall clock. Default: never. */
  readonly expiresAtMs?: number;
}

/** The text of a simulated certificate, for `ServerTls.certificate` and `ClientTls.certificate`. */
export function simulatedCertificate(fields: CertificateFields): string {
  const lines = [fields.commonName];
  if (fields.issuer !== undefined) lines.push(`issuer: ${fields.issuer}`);
  const alternatives = fields.alternativeNames ?? [];
  if (alternatives.length > 0) lines.push(`alternative: ${alternatives.join(", ")}`);
  if (fields.expiresAtMs !== undefined) lines.push(`expires: ${fields.expiresAtMs}`);
  return lines.join("\n");
}

/**
 * What a server with this simulated certificate shows and believes.
 *
 * @param trust The names of its authorities, "ca" by default, and the texts of revoked certificates.
 */
export function simulatedCredentials(
  certificate: string,
  trust: { readonly authorities?: readonly string[]; readonly revoked?: readonly string[] } = {},
): TlsCredentials {
  const { authorities = [DEFAULT_AUTHORITY], revoked = [] } = trust;
  const { identity, issuer } = parse(certificate);
  return {
    certificate,
    key: "key",
    authority: authorities.join(", "),
    identity,
    validFromMs: 0,
    ...(!authorities.includes(issuer) && {
      peerProblem: "it is not signed by a trusted authority",
    }),
    authorities: new Set(authorities),
    revoked: new Set(revoked.map((text) => fingerprint(text))),
  };
}

/** Whether a server can start with these texts. */
export function isUsableTls(tls: ServerTls): boolean {
  return parse(tls.certificate).identity.commonName !== "" && tls.key.trim() !== "";
}

/** What came of a TLS handshake; each side knows the other if it verified a certificate. */
export type Handshake =
  | {
      readonly type: "done";
      readonly ofServer: PeerIdentity | undefined;
      readonly ofClient: PeerIdentity | undefined;
      /** Why the certificate that the client showed was not verified. */
      readonly certificateProblem?: string;
    }
  | { readonly type: "failed"; readonly reason: string; readonly plainSide?: "client" | "server" };

/** Performs the handshake between a server's and a client's settings. Pure. */
export function shakeHands(
  server: ServerTls | undefined,
  client: ClientTls | undefined,
  target: { readonly isSecure: boolean; readonly host: string },
): Handshake {
  if ((server === undefined || server.acceptsPlain === true) && !target.isSecure) {
    return { type: "done", ofServer: undefined, ofClient: undefined };
  }
  if (server === undefined || !target.isSecure) {
    const plainSide = target.isSecure ? "server" : "client";
    return { type: "failed", reason: "one side uses TLS and the other does not", plainSide };
  }
  const reason = refusalOfServer(server, client ?? {}, target.host);
  return reason === undefined ? checkClient(server, client) : { type: "failed", reason };
}

function refusalOfServer(server: ServerTls, client: ClientTls, host: string): string | undefined {
  const { identity, issuer } = parse(server.certificate);
  if (!authoritiesOf(client.authority).includes(issuer)) {
    return "the server's certificate has an unknown issuer";
  }
  if (client.revoked?.includes(identity.fingerprint) === true) {
    return "the server's certificate is revoked";
  }
  if (client.refusalOf !== undefined) return client.refusalOf(identity);
  const isNamed = covers(identity, client.serverName ?? host);
  return isNamed ? undefined : "the server's certificate does not match the host name";
}

function checkClient(server: ServerTls, client: ClientTls | undefined): Handshake {
  const ofClient = verifiedClient(server, client);
  if (ofClient === undefined && server.requireClientCertificate === true) {
    return {
      type: "failed",
      reason: "the server requires a client certificate that it can verify",
    };
  }
  const isShown = client?.certificate !== undefined && server.authority !== undefined;
  const certificateProblem = "the certificate is not signed by a known authority";
  const done = { type: "done", ofServer: parse(server.certificate).identity, ofClient } as const;
  return isShown && ofClient === undefined ? { ...done, certificateProblem } : done;
}

function verifiedClient(
  server: ServerTls,
  client: ClientTls | undefined,
): PeerIdentity | undefined {
  if (client?.certificate === undefined || server.authority === undefined) return undefined;
  const shown = parse(client.certificate);
  return authoritiesOf(server.authority).includes(shown.issuer) ? shown.identity : undefined;
}

function authoritiesOf(text: string | undefined): readonly string[] {
  return text === undefined ? [DEFAULT_AUTHORITY] : parse(text).identity.commonName.split(", ");
}

function covers(identity: PeerIdentity, name: string): boolean {
  return (
    identity.commonName === name ||
    identity.alternativeNames.includes(`DNS:${name}`) ||
    identity.alternativeNames.includes(`IP Address:${name}`)
  );
}

function parse(text: string): {
  readonly identity: TlsCredentials["identity"];
  readonly issuer: string;
} {
  const [commonName = "", ...rest] = text.trim().split("\n");
  let issuer = DEFAULT_AUTHORITY;
  let alternativeNames: string[] = [];
  let expiresAtMs = Number.MAX_SAFE_INTEGER;
  for (const line of rest) {
    if (line.startsWith("expires: ")) expiresAtMs = Number(line.slice("expires: ".length));
    if (line.startsWith("issuer: ")) issuer = line.slice("issuer: ".length).trim();
    if (line.startsWith("alternative: ")) {
      alternativeNames = line.slice("alternative: ".length).trim().split(", ");
    }
  }
  const own = fingerprint(text);
  const chain = { keys: [own, issuer], serials: [own], expiresAtMs };
  return { identity: { commonName, alternativeNames, fingerprint: own, chain }, issuer };
}

/** In the form of a SHA-256 fingerprint, for code that compares or prints them. */
function fingerprint(text: string): string {
  const pairs: string[] = [];
  for (let part = 0; part < 32; part++) {
    const byte = hashText(`${part} ${text.trim()}`) & 0xff;
    pairs.push(byte.toString(16).padStart(2, "0").toUpperCase());
  }
  return pairs.join(":");
}
