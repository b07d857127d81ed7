import { X509Certificate } from "node:crypto";
import { checkServerIdentity } from "node:tls";
import { invalidOptions } from "../src/core/raft-error.ts";
import { parseAddress, type ServiceSettings } from "../src/service/options.ts";

/** The object identifiers of serverAuth and clientAuth. */
const USAGES = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"];

/**
 * Refuses a certificate that the peers would refuse. In TLS, only the side that refuses learns the reason.
 *
 * @throws {KvsError} `RAFT_INVALID_OPTIONS`.
 */
export function checkCertificate({ tls, address }: ServiceSettings): void {
  if (tls === undefined) return;
  const problem = problemOf(tls.certificate, parseAddress("address", address).host);
  if (problem !== undefined) throw invalidOptions(`tls.certificate ${problem}`);
}

function problemOf(pem: string, host: string): string | undefined {
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(pem);
  } catch {
    return "must be a certificate, but cannot be parsed as one";
  }
  if (checkServerIdentity(host, certificate.toLegacyObject()) !== undefined)
    return `must name ${host} in its subjectAltName, but has ${certificate.subjectAltName ?? "none"}`;
  if (Date.parse(certificate.validTo) < Date.now()) return `expired on ${certificate.validTo}`;
  // Without this extension, a certificate may be used for anything.
  const usages = (certificate.keyUsage as readonly string[] | undefined) ?? USAGES;
  if (USAGES.every((usage) => usages.includes(usage))) return undefined;
  return "must have both serverAuth and clientAuth in its extendedKeyUsage";
}
