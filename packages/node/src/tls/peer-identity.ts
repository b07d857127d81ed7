import { type CertificateChain, type PeerIdentity } from "@kvs/env";
import { X509Certificate, createHash } from "node:crypto";
import { type DetailedPeerCertificate, type Server, type TLSSocket } from "node:tls";
import { serialOf } from "./revocation-list.ts";

/** Certificates of a chain that are looked at. Real chains have two to four. */
const CHAIN_MAX = 10;

/** The certificates that a client sent, as they were at the end of its handshake. */
const SHOWN: unique symbol = Symbol("shown");

type KnownSocket = TLSSocket & { [SHOWN]?: DetailedPeerCertificate | undefined };

/**
 * Whom a socket's certificate names; `undefined` without TLS, certificate or a believed authority.
 * Call it once for each socket, because it releases the chain that `keepChains` has saved.
 */
export function identityOf(socket: object): PeerIdentity | undefined {
  if (!isTlsSocket(socket) || !socket.authorized) return undefined;
  const known: KnownSocket = socket;
  const shown = known[SHOWN] ?? socket.getPeerCertificate(true);
  known[SHOWN] = undefined;
  return shownIdentity(shown);
}

/**
 * Makes a server's sockets keep the chains that their clients send. In Node.js 24.21 and 26.8, Node's own listener for
 * the end of a handshake discards all but the first certificate (nodejs/node#65579), so the chain is read before that
 * listener runs. `keylog` is the only event that shows a socket during every handshake; its secrets are not used.
 */
export function keepChains(server: Server): void {
  server.on("keylog", (secret: Buffer, socket: KnownSocket) => {
    secret.fill(0);
    if (SHOWN in socket) return;
    socket[SHOWN] = undefined;
    socket.prependOnceListener("secure", () => {
      socket[SHOWN] = socket.getPeerCertificate(true);
    });
  });
}

/** Whether a socket speaks TLS. */
export function isTlsSocket(socket: object): socket is TLSSocket {
  return "encrypted" in socket && "getPeerCertificate" in socket;
}

/** The identity in a peer's certificate; `undefined` if it showed none, or one whose encoding is not DER. */
export function shownIdentity(shown: DetailedPeerCertificate | null): PeerIdentity | undefined {
  if (shown?.raw === undefined) return undefined; // no certificate: an empty object
  const all = [shown];
  while (all.length < CHAIN_MAX) {
    const issuer: DetailedPeerCertificate | undefined = all.at(-1)!.issuerCertificate;
    if (issuer === undefined || all.includes(issuer)) break;
    all.push(issuer);
  }
  try {
    const [own, ...issuers] = all.map(({ raw }) => new X509Certificate(raw));
    return identityIn(chainFrom(own!, issuers));
  } catch {
    return undefined;
  }
}

/**
 * A certificate, its issuer, and so on, as far as they are among the candidates. Signatures are verified: Node.js links
 * what a peer sent by names alone, so that a peer could choose which authority it seems to have.
 */
export function chainFrom(
  own: X509Certificate,
  candidates: readonly X509Certificate[],
): X509Certificate[] {
  const chain = [own];
  while (chain.length < CHAIN_MAX) {
    const last = chain.at(-1)!;
    const issuer = candidates.find(
      (each) => !chain.includes(each) && last.checkIssued(each) && last.verify(each.publicKey),
    );
    if (issuer === undefined) break;
    chain.push(issuer);
  }
  return chain;
}

/** Whom the first certificate of a chain names. */
export function identityIn(
  chain: readonly X509Certificate[],
): PeerIdentity & { readonly chain: CertificateChain } {
  const own = chain[0]!;
  const commonName: unknown = own.toLegacyObject().subject?.CN;
  return {
    commonName: typeof commonName === "string" ? commonName : "", // several names identify nobody
    alternativeNames: alternativeNames(own.subjectAltName ?? ""),
    fingerprint: own.fingerprint256,
    chain: {
      keys: chain.map((each) => keyOf(each)),
      serials: chain.map(({ raw }) => serialOf(raw)),
      expiresAtMs: Math.min(...chain.map(({ validToDate }) => validToDate.getTime())),
    },
  };
}

/** Stands for a certificate's public key, which stays when an authority's certificate is renewed. */
export function keyOf({ publicKey }: X509Certificate): string {
  return createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("hex");
}

/**
 * Splits `DNS:a.example, IP Address:10.0.0.1, URI:"spiffe://x, y"`. A name that could be mistaken
 * for several is a JSON string.
 *
 * Source: Node's notes on CVE-2021-44532.
 */
export function alternativeNames(text: string): readonly string[] {
  const names: string[] = [];
  for (const [, kind, value] of text.matchAll(/([^:,"]+):("(?:[^"\\]|\\.)*"|[^,]*)(?:, |$)/g)) {
    names.push(`${kind!.trim()}:${value!.startsWith('"') ? String(JSON.parse(value!)) : value!}`);
  }
  return names;
}
