import { type Environment } from "@kvs/env";
import { TlsFiles } from "@kvs/node/internal";
import { NetworkTls } from "@kvs/server";
import { flagValue, place } from "./setting-schemas.ts";
import type { ServerConfig, Setting, SettingName } from "./settings.ts";

/** The files of TLS, all PEM; "" for none. */
export interface TlsConfig {
  readonly tlsCertificateFile?: string;
  readonly tlsKeyFile?: string;
  readonly tlsAuthorityFile?: string;
  readonly tlsRevokedFile?: string;
  readonly tlsRequireClientCertificate?: boolean;
}

export const TLS_SETTINGS: {
  readonly [Name in keyof TlsConfig]-?: Setting<Required<TlsConfig>[Name]>;
} = {
  tlsCertificateFile: file("certificate", "the server's certificate chain"),
  tlsKeyFile: file("key", "the server's private key, without a passphrase"),
  tlsAuthorityFile: file(
    "authority",
    "certificate authorities (CAs); required for TLS in a cluster",
  ),
  tlsRevokedFile: file("revoked", "certificate revocation lists"),
  tlsRequireClientCertificate: {
    path: "network.tls.require_client_certificate",
    variable: "KVS_TLS_REQUIRE_CLIENT_CERTIFICATE",
    flag: "--tls-require-client-certificate",
    description: "refuse clients without a certificate",
    schema: flagValue,
    fallback: false,
  },
};

function file(name: string, description: string): Setting<string> {
  return {
    path: `network.tls.${name}_file`,
    variable: `KVS_TLS_${name.toUpperCase()}_FILE`,
    flag: `--tls-${name}-file <file>`,
    description,
    schema: place(0),
    fallback: "",
  };
}

/** Refuses settings of TLS that are incomplete, or that would have no effect. */
export function checkTls(
  config: ServerConfig,
  refuse: (names: readonly SettingName[], why: string) => void,
): void {
  const { networkEncryption: encryption, clusterNodes, join } = config;
  const isGiven = (name: keyof TlsConfig): boolean => Boolean(config[name]);
  if (encryption === "none") {
    const given = (Object.keys(TLS_SETTINGS) as (keyof TlsConfig)[]).filter(isGiven);
    if (given.length > 0)
      refuse(given, "cannot be used while network.encryption is none; set it to required");
    return;
  }
  const missing = (["tlsCertificateFile", "tlsKeyFile"] as const).filter((name) => !isGiven(name));
  if (missing.length > 0) {
    refuse(
      missing,
      `must be set when network.encryption is ${encryption}; to create the files, see kvsctl certificate --help`,
    );
  }
  if (isGiven("tlsRequireClientCertificate") && encryption === "optional") {
    refuse(
      ["tlsRequireClientCertificate", "networkEncryption"],
      "clients could avoid the certificate check by connecting without TLS; set network.encryption to required",
    );
  }
  const isCluster = clusterNodes.includes(",") || join !== "";
  const verifies = isCluster || isGiven("tlsRevokedFile") || isGiven("tlsRequireClientCertificate");
  if (verifies && !isGiven("tlsAuthorityFile")) {
    refuse(["tlsAuthorityFile"], "must be set to verify the certificates of nodes and clients");
  }
}

/** A server's TLS, and the files that it is read from. */
export interface ServedTls {
  readonly tls: NetworkTls;
  readonly files: TlsFiles;
}

/** Reads the files of TLS; `undefined` if nothing is encrypted. @throws {KvsError} `NET_TLS`. */
export async function openTls(
  environment: Environment,
  config: ServerConfig,
): Promise<ServedTls | undefined> {
  const { networkEncryption: encryption } = config;
  if (encryption === "none") return undefined;
  const files = await TlsFiles.open({
    certificate: config.tlsCertificateFile ?? "",
    key: config.tlsKeyFile ?? "",
    authority: config.tlsAuthorityFile === "" ? undefined : config.tlsAuthorityFile,
    revoked: config.tlsRevokedFile === "" ? undefined : config.tlsRevokedFile,
  });
  const tls = new NetworkTls(environment, {
    encryption,
    credentials: files.credentials,
    needsClientCertificate: config.tlsRequireClientCertificate === true,
  });
  return { tls, files };
}

/** Renews the TLS from its files until these are closed. */
export function followFiles({ tls, files }: ServedTls): void {
  files.watch({
    renewed: (credentials) => tls.renew(credentials),
    refused: (reason) => tls.notRenewed(reason),
  });
}
