/**
 * Which certificates a list revokes (RFC 5280, 4.1 and 5.1). Only these fields of the DER are read:
 *
 *   certificate = { { [0]version? serial algorithm issuer … } … }
 *   list        = { { version? algorithm issuer thisUpdate nextUpdate? { { serial … }* }? … } … }
 *
 * OpenSSL's own check runs only in a handshake, so it cannot end open connections. It also refuses every certificate
 * once a list is overdue, or if one authority has none, as while the authority changes.
 *
 * The signature of a list is not checked: it is a file of the administrator, as the authorities are.
 */
import { pemBlocks } from "./pem.ts";

const INTEGER = 0x02;
const SEQUENCE = 0x30;
const VERSION = 0xa0;

/** The revoked certificates of all lists in a PEM text, as `serialOf` names them. @throws {Error} */
export function readRevoked(text: string): ReadonlySet<string> {
  const revoked = new Set<string>();
  for (const list of pemBlocks(text, "X509 CRL")) {
    const fields = signedFields(list);
    const [, issuer, entries] = fields.filter(({ tag }) => tag === SEQUENCE);
    if (issuer === undefined) throw damaged();
    const prefix = prefixOf(issuer);
    for (const entry of entries === undefined ? [] : elementsOf(entries.content)) {
      const serial = elementAt(entry.content, 0);
      if (serial.tag !== INTEGER) throw damaged();
      revoked.add(prefix + serial.content.toString("hex"));
    }
  }
  return revoked;
}

/** Issuer and serial number of a certificate that OpenSSL has parsed, in one text. */
export function serialOf(certificate: Buffer): string {
  const [serial, , issuer] = signedFields(certificate).filter(({ tag }) => tag !== VERSION);
  if (serial === undefined || issuer === undefined) throw damaged();
  return prefixOf(issuer) + serial.content.toString("hex");
}

interface Element {
  readonly tag: number;
  readonly content: Buffer;
  readonly end: number;
}

/** The values of a name, without their string types: an authority may write its name otherwise in a list. */
function prefixOf(name: Element): string {
  const attributes = elementsOf(name.content).flatMap(({ content }) => elementsOf(content));
  const values = attributes.map(({ content }) => elementsOf(content)[1]?.content.toString("hex"));
  return `${values.join()}/`;
}

function signedFields(bytes: Buffer): Element[] {
  return elementsOf(elementAt(elementAt(bytes, 0).content, 0).content);
}

function elementsOf(bytes: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < bytes.length; at = elements.at(-1)!.end)
    elements.push(elementAt(bytes, at));
  return elements;
}

/** A length below 128 is one byte; else that byte says how many follow. */
function elementAt(bytes: Buffer, at: number): Element {
  const first = bytes[at + 1];
  if (first === undefined || first === 0x80 || first > 0x84) throw damaged();
  const lengthBytes = first < 0x80 ? 0 : first - 0x80;
  const start = at + 2 + lengthBytes;
  if (start > bytes.length) throw damaged();
  const end = start + (lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes));
  if (end > bytes.length) throw damaged();
  return { tag: bytes[at]!, content: bytes.subarray(start, end), end };
}

function damaged(): Error {
  return new Error("the revocation list is malformed");
}
