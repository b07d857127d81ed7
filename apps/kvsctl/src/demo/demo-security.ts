import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TlsOptions } from "@kvs/client";
import { CertificateFolder } from "../certificates/certificate-folder.ts";

const DAYS = 30;
const ADMINISTRATOR = "admin";

/** What the nodes and the clients of a secure demonstration need. */
export interface DemoSecurity {
  /** For each node, in their order. */
  readonly nodeFlags: readonly (readonly string[])[];
  /** Logs in as the administrator. */
  readonly tls: TlsOptions;
  /** The same for kvsctl. */
  readonly variables: Readonly<Record<string, string>>;
  /** Further things to try, as lines for a terminal. */
  readonly advice: string;
}

/** Makes an authority in the folder, certificates for the nodes, and an administrator with certificate and password. */
export async function secureDemo(folder: string, names: readonly string[]): Promise<DemoSecurity> {
  const certificates = new CertificateFolder(join(folder, "certificates"));
  await certificates.makeAuthority(DAYS);
  const authority = certificates.authority.certificate;
  const passwordFile = join(folder, "admin.password");
  writeFileSync(passwordFile, `${randomBytes(18).toString("base64url")}\n`, { mode: 0o600 });
  const nodeFlags: string[][] = [];
  for (const name of names) {
    const { certificate, key } = await certificates.makeNode(name, [], { days: DAYS });
    const flags = {
      "--network-encryption": "required",
      "--tls-certificate-file": certificate,
      "--tls-key-file": key,
      "--tls-authority-file": authority,
      "--tls-revoked-file": certificates.revokedFile,
      "--first-admin": ADMINISTRATOR,
      "--first-admin-password-file": passwordFile,
    };
    nodeFlags.push(Object.entries(flags).flat());
  }
  const { certificate, key } = await certificates.makeClient(ADMINISTRATOR, { days: DAYS });
  return {
    nodeFlags,
    tls: {
      authority: readFileSync(authority),
      certificate: readFileSync(certificate),
      key: readFileSync(key),
    },
    variables: { KVS_TLS_AUTHORITY: authority, KVS_TLS_CERTIFICATE: certificate, KVS_TLS_KEY: key },
    advice: `  kvsctl user list
  kvsctl certificate show --dir ${certificates.path}

The certificate logs in as ${ADMINISTRATOR}; that user's password is in ${passwordFile}
`,
  };
}
