import { type X509Certificate } from "node:crypto";
import { existsSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import { commonNameIn } from "../certificates/authority.ts";
import {
  CertificateFolder,
  type IssueOptions,
  type PairFiles,
  readCertificate,
} from "../certificates/certificate-folder.ts";
import { CommandFailure, type Invocation, callersPath, unreadable } from "../invocation.ts";

export interface CertificateFlags extends IssueOptions {
  readonly dir: string;
  readonly host?: readonly string[];
}

/** A name that DNS could have, or all below one. */
const HOST_NAME = /^(?:\*\.)?[\w-]+(?:\.[\w-]+)*$/;
/** The longest common name of RFC 5280. */
const NAME_LENGTH_MAX = 64;

export async function authority({ output }: Invocation, flags: CertificateFlags): Promise<void> {
  const folder = folderOf(flags);
  await folder.makeAuthority(flags.days);
  const { certificate, key } = folder.authority;
  if (output.isJson) await output.value({ certificate, key, revoked: folder.revokedFile });
  await output.say(`${certificate}  for every node and client
${folder.revokedFile}  for every node
${key}  signs certificates; do not copy it to the servers`);
}

export async function node(
  invocation: Invocation,
  name: string,
  flags: CertificateFlags,
): Promise<void> {
  const folder = folderOf(flags);
  const hosts = flags.host ?? (HOST_NAME.test(name) ? [name] : []);
  const files = await folder.makeNode(checkName(name), hosts, flags);
  await tell(invocation, files, [
    "Start the node with:",
    "--network-encryption required",
    `--tls-certificate-file ${files.certificate}`,
    `--tls-key-file ${files.key}`,
    `--tls-authority-file ${folder.authority.certificate}`,
    `--tls-revoked-file ${folder.revokedFile}`,
  ]);
}

export async function client(
  invocation: Invocation,
  name: string,
  flags: CertificateFlags,
): Promise<void> {
  const folder = folderOf(flags);
  const files = await folder.makeClient(checkName(name), flags);
  await tell(invocation, files, [
    "Use it with a kvss:// URL and:",
    `--tls-certificate-file ${files.certificate}`,
    `--tls-key-file ${files.key}`,
    `--tls-authority-file ${folder.authority.certificate}`,
  ]);
}

export async function revoke(
  { output }: Invocation,
  file: string,
  flags: CertificateFlags,
): Promise<void> {
  const folder = folderOf(flags);
  const isNew = await folder.revoke(callersPath(file));
  if (output.isJson) await output.value({ revoked: folder.revokedFile, isNew });
  await output.say(
    `${file} ${isNew ? "is" : "was already"} revoked; copy ${folder.revokedFile} to every node`,
  );
}

/** Describes these certificates, or all in the folder. */
export async function show(
  { output }: Invocation,
  given: readonly string[],
  flags: CertificateFlags,
): Promise<void> {
  const folder = folderOf(flags);
  const files = given.length > 0 ? given.map((file) => callersPath(file)) : certificatesIn(folder);
  const revoked = existsSync(folder.revokedFile) ? folder.revocations() : new Map<string, Date>();
  const rows = files.map((file) => {
    const certificate = readCertificate(file);
    const state = revoked.has(certificate.serialNumber) ? "revoked" : stateOf(certificate);
    return { file, ...describe(certificate), state };
  });
  if (output.isJson) {
    for (const row of rows) await output.value(row);
    return;
  }
  await output.table(
    ["file", "kind", "name", "expires", "state"],
    rows.map((row) => [
      basename(row.file),
      row.kind,
      row.name,
      row.expires.slice(0, 10),
      row.state,
    ]),
  );
  if (given.length === 0) return;
  for (const { file, names } of rows)
    if (names !== "") await output.line(`${basename(file)}: ${names}`);
}

function describe(
  certificate: X509Certificate,
): Record<"kind" | "name" | "names" | "expires" | "serial" | "fingerprint", string> {
  const names = certificate.subjectAltName ?? "";
  const isNode = /(?:^|, )URI:"?kvs:\/\/node\//.test(names);
  const usages = certificate.keyUsage as readonly string[] | undefined; // absent without the extension
  const isClient = usages !== undefined && !usages.includes("1.3.6.1.5.5.7.3.1"); // serverAuth
  return {
    kind: certificate.ca ? "authority" : isNode ? "node" : isClient ? "client" : "server",
    name: commonNameIn(certificate.toString()),
    names,
    expires: certificate.validToDate.toISOString(),
    serial: certificate.serialNumber,
    fingerprint: certificate.fingerprint256,
  };
}

function stateOf({ validFromDate, validToDate }: X509Certificate): string {
  const now = new Date();
  if (now < validFromDate) return "not valid yet";
  return now > validToDate ? "expired" : "valid";
}

function certificatesIn({ path, revokedFile }: CertificateFolder): string[] {
  try {
    const files = readdirSync(path).map((name) => join(path, name));
    return files.filter((file) => file.endsWith(".pem") && file !== revokedFile).toSorted();
  } catch (error) {
    throw unreadable(path, error);
  }
}

function folderOf({ dir }: CertificateFlags): CertificateFolder {
  return new CertificateFolder(callersPath(dir));
}

function checkName(name: string): string {
  if (name !== "" && name.length <= NAME_LENGTH_MAX && !/[\p{Cc}\p{Cs}]/u.test(name)) return name;
  throw new CommandFailure(
    `the name must have 1 to ${NAME_LENGTH_MAX} characters, and no control characters`,
  );
}

async function tell(
  { output }: Invocation,
  files: PairFiles,
  lines: readonly string[],
): Promise<void> {
  if (output.isJson) await output.value(files);
  await output.say(lines.join("\n  "));
}
