import { decodeUtf8 } from "@kvs/codec/internal";
import { type ClientTls } from "@kvs/env";
import { KnownOptions, badArgument } from "@kvs/protocol/internal";

/**
 * How a client verifies servers at a `kvss://` URL, and which certificate it presents. Each file is
 * given as its PEM content, in a string or as bytes.
 */
export interface TlsOptions {
  /** The authorities that sign the servers' certificates. Default: those that Node.js trusts. */
  readonly authority?: string | Uint8Array | undefined;
  /** The client's own certificate; it needs `key`. */
  readonly certificate?: string | Uint8Array | undefined;
  /** The private key for `certificate`. */
  readonly key?: string | Uint8Array | undefined;
  /** Certificate revocation lists. The client refuses a server whose certificate is listed. */
  readonly revoked?: string | Uint8Array | undefined;
  /** The name that every server's certificate must have. Default: the host at which the server is reached. */
  readonly serverName?: string | undefined;
}

/** Returns the TLS settings for the next connection; `undefined` for a plain one. */
export type TlsSource = () => ClientTls | undefined;

const TLS_OPTIONS: KnownOptions<TlsOptions> = new KnownOptions(
  "tls",
  { authority: true, certificate: true, key: true, revoked: true, serverName: true },
  (name) => (name === "ca" ? 'use "authority" instead' : undefined),
);
const FILES = ["authority", "certificate", "key", "revoked"] as const;

/**
 * Checks the option `tls` against the URL. A function is called now, and again for each connection.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function tlsSource(
  isEncrypted: boolean,
  given: TlsOptions | (() => TlsOptions) | undefined,
): TlsSource {
  if (!isEncrypted) {
    if (given === undefined) return () => undefined;
    throw badArgument(
      "tls",
      'the option "tls" cannot be used with an unencrypted kvs:// URL; use kvss://, or remove the option',
    );
  }
  const first = readTls(typeof given === "function" ? given() : given);
  return typeof given === "function" ? () => readTls(given()) : () => first;
}

/** Validates the TLS options. No message shows a value, which might be a private key. */
function readTls(given: TlsOptions | undefined): ClientTls {
  const options = TLS_OPTIONS.read(given);
  const tls: { -readonly [Name in (typeof FILES)[number] | "serverName"]?: string } = {};
  for (const name of FILES) {
    const value = options[name];
    if (value === undefined) continue;
    const text = value instanceof Uint8Array ? decodeUtf8(value) : value;
    if (typeof text !== "string")
      throw badArgument("tls", `tls.${name} must be a string or a Uint8Array`);
    if (/^[^\n]*\.(?:pem|crt|cer|key|crl)$/i.test(text)) {
      throw badArgument("tls", `tls.${name} must be the contents of a PEM file, not a file name`);
    }
    tls[name] = text;
  }
  if ((tls.certificate === undefined) !== (tls.key === undefined)) {
    throw badArgument("tls", "tls.certificate and tls.key must be specified together");
  }
  const { serverName } = options;
  if (serverName === undefined) return tls;
  if (typeof serverName === "string" && serverName !== "") return { ...tls, serverName };
  throw badArgument("tls", "tls.serverName must be a host name");
}
