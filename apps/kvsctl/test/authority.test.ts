// oxlint-disable-next-line import/no-unassigned-import -- @peculiar/x509 needs this polyfill before it loads
import "reflect-metadata/lite";
import { KeyObject, X509Certificate } from "node:crypto";
import * as x509 from "@peculiar/x509";
import { expect, test } from "vitest";
import { type KeyPair, issue, makeRevocationList } from "../src/certificates/authority.ts";

const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" } as const;
const KEY_ID = "0102030405060708";
const HOLDER = {
  commonName: "n1",
  usages: ["server"],
  from: new Date(0),
  until: new Date(2 ** 41),
} as const;

async function foreignAuthority(extensions: x509.Extension[]): Promise<KeyPair> {
  const keys = await crypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: "CN=Foreign",
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [new x509.BasicConstraintsExtension(true), ...extensions],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { certificate: certificate.toString("pem"), key };
}

test.each([
  ["a key identifier of its own", [new x509.SubjectKeyIdentifierExtension(KEY_ID)]],
  ["no key identifier", []],
])("OpenSSL finds the issuer of a certificate if the authority has %s", async (_, extensions) => {
  const authority = await foreignAuthority(extensions);

  const { certificate } = await issue(authority, HOLDER);

  const issuer = new X509Certificate(authority.certificate);
  expect(new X509Certificate(certificate).checkIssued(issuer)).toBe(true);
});

test("a revocation list names the authority's own key identifier", async () => {
  const authority = await foreignAuthority([new x509.SubjectKeyIdentifierExtension(KEY_ID)]);

  const list = new x509.X509Crl(await makeRevocationList(authority, new Map()));

  expect(list.getExtension(x509.AuthorityKeyIdentifierExtension)?.keyId).toBe(KEY_ID);
});
