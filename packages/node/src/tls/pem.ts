/** Reading PEM texts (RFC 7468), with errors that name the cause. OpenSSL's own say "unsupported" or "no start line". */
import { type KeyObject, X509Certificate, createPrivateKey } from "node:crypto";

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^-]*)-----END \1-----/g;

/** The text without byte order marks and carriage returns. Files that were joined may have a mark in the middle. */
export function cleanPem(text: string): string {
  return text.replaceAll(/[\uFEFF\r]/g, "");
}

/**
 * The contents of all blocks with a label, such as `CERTIFICATE`. Other blocks and text between them are ignored.
 *
 * @throws {Error} if there is none, or if one has no end: OpenSSL would use those before it, and say nothing.
 */
export function pemBlocks(text: string, label: string): Buffer[] {
  const blocks = [...text.matchAll(BLOCK)].filter((match) => match[1] === label);
  const begunCount = text.split(`-----BEGIN ${label}-----`).length - 1;
  if (blocks.length < begunCount || /-----B[^\n]*[^-\s]\s*$/.test(text)) {
    throw new Error("the file is truncated, or is still being written");
  }
  if (blocks.length === 0) {
    throw new Error(
      text.trim() === "" ? "the file is empty" : `the file has no PEM block "BEGIN ${label}"`,
    );
  }
  return blocks.map((match) => Buffer.from(match[2]!, "base64"));
}

/** All certificates of a text, at least one. @throws {Error} */
export function readCertificates(text: string): X509Certificate[] {
  return pemBlocks(text, "CERTIFICATE").map((bytes) => {
    try {
      return new X509Certificate(bytes);
    } catch (cause) {
      throw new Error("the file contains a damaged certificate", { cause });
    }
  });
}

/** The private key that belongs to a certificate. @throws {Error} that shows nothing of the text. */
export function readPrivateKey(text: string, certificate: X509Certificate): KeyObject {
  if (/BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/.test(text)) {
    throw new Error(
      "the key is encrypted with a passphrase; decrypt it with: openssl pkey -in KEY -out NEW",
    );
  }
  let key: KeyObject;
  try {
    key = createPrivateKey(cleanPem(text));
  } catch (cause) {
    throw new Error("the file does not contain a complete private key in PEM format", { cause });
  }
  if (!certificate.checkPrivateKey(key)) throw new Error("the key does not match the certificate");
  return key;
}

/** Runs `read`, and puts what was read before the message of its error. */
export function reading<T>(what: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new Error(`${what}: ${(cause as Error).message}`, { cause });
  }
}
