/**
 * A small certificate authority: keys on the curve P-256, which every TLS library knows.
 *
 * Node.js reads certificates but cannot write them, so @peculiar/x509 does. pkijs is smaller, but leaves it to the caller to
 * assemble ASN.1, and node-forge is built around RSA keys.
 */
// oxlint-disable-next-line import/no-unassigned-import -- @peculiar/x509 needs this polyfill before it loads
import "reflect-metadata/lite";
import { KeyObject, createPrivateKey, randomBytes, type webcrypto } from "node:crypto";
import { isIP } from "node:net";
import * as x509 from "@peculiar/x509";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;

/** A certificate and its private key, as PEM. */
export interface KeyPair {
  readonly certificate: string;
  readonly key: string;
}

export interface Validity {
  readonly from: Date;
  readonly until: Date;
}

/** Whom a certificate is for. */
export interface Holder extends Validity {
  readonly commonName: string;
  readonly usages: readonly ("server" | "client")[];
  /** Host names and IP addresses. */
  readonly hosts?: readonly string[];
  /** Makes it the certificate of this node. */
  readonly nodeName?: string;
}

/** Makes an authority. Its name ends in a random number, so that it differs from the one that it replaces. */
export async function makeAuthority({ from, until }: Validity): Promise<KeyPair> {
  const keys = await makeKeys();
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: nameOf(`KVS authority ${randomBytes(4).toString("hex")}`),
    notBefore: from,
    notAfter: until,
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return pairOf(certificate, keys);
}

/** Makes a key, and a certificate for it that the authority signs. */
export async function issue(authority: KeyPair, holder: Holder): Promise<KeyPair> {
  const { commonName, usages, hosts = [], nodeName } = holder;
  const issuer = new x509.X509Certificate(authority.certificate);
  const keys = await makeKeys();
  const names = hosts.map((value): x509.JsonGeneralName => ({
    type: isIP(value) === 0 ? "dns" : "ip",
    value,
  }));
  if (nodeName !== undefined) {
    names.push({ type: "url", value: `kvs://node/${encodeURIComponent(nodeName)}` });
  }
  const certificate = await x509.X509CertificateGenerator.create({
    subject: nameOf(commonName),
    issuer: issuer.subjectName,
    notBefore: holder.from,
    notAfter: holder.until,
    publicKey: keys.publicKey,
    signingKey: signingKeyOf(authority),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(
        usages.map((usage) => x509.ExtendedKeyUsage[`${usage}Auth`]),
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await keyIdentifierOf(issuer),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
    ],
  });
  return pairOf(certificate, keys);
}

/** When each certificate of a list was revoked, by its serial number in hexadecimal. */
export type Revocations = ReadonlyMap<string, Date>;

/** Makes the authority's list of revoked certificates, as PEM. It is valid as long as the authority. */
export async function makeRevocationList(
  authority: KeyPair,
  revoked: Revocations,
): Promise<string> {
  const issuer = new x509.X509Certificate(authority.certificate);
  const list = await x509.X509CrlGenerator.create({
    issuer: issuer.subjectName,
    nextUpdate: issuer.notAfter,
    signingKey: signingKeyOf(authority),
    signingAlgorithm: ALGORITHM,
    extensions: [await keyIdentifierOf(issuer)],
    // Without a reason the library writes an empty list of extensions, which RFC 5280 forbids.
    entries: [...revoked].map(([serialNumber, revocationDate]) => ({
      serialNumber,
      revocationDate,
      reason: x509.X509CrlReason.privilegeWithdrawn,
    })),
  });
  return `${x509.PemConverter.encode(list.rawData, "X509 CRL")}\n`;
}

/** The entries of all lists in a PEM text; serial numbers in upper case, as Node.js writes them. */
export function readRevocations(text: string): Revocations {
  const lists = x509.PemConverter.decode(text).map((bytes) => new x509.X509Crl(bytes));
  if (lists.length === 0) throw new Error("no PEM-encoded revocation list was found");
  const entries = lists.flatMap((list) => list.entries);
  return new Map(entries.map((each) => [each.serialNumber.toUpperCase(), each.revocationDate]));
}

export function commonNameIn(certificate: string): string {
  return new x509.X509Certificate(certificate).subjectName.getField("CN").join();
}

/** An authority may have derived its identifier in any way, and RFC 5280, 4.2.1.2, demands its own value. */
async function keyIdentifierOf(issuer: x509.X509Certificate): Promise<x509.Extension> {
  const own = issuer.getExtension(x509.SubjectKeyIdentifierExtension);
  if (own !== null) return new x509.AuthorityKeyIdentifierExtension(own.keyId);
  return x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey);
}

function makeKeys(): Promise<webcrypto.CryptoKeyPair> {
  return crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
}

function signingKeyOf({ key }: KeyPair): webcrypto.CryptoKey {
  return createPrivateKey(key).toCryptoKey(ALGORITHM, false, ["sign"]);
}

/** As a typed value: in a text the library would take commas, quotes and `#` for syntax. */
function nameOf(commonName: string): x509.Name {
  return new x509.Name([{ CN: [{ utf8String: commonName }] }]);
}

function pairOf(certificate: x509.X509Certificate, keys: webcrypto.CryptoKeyPair): KeyPair {
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { certificate: `${certificate.toString("pem")}\n`, key };
}
