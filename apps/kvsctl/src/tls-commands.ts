/** The command `certificate`, and the options with which other commands reach a server over TLS. */
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import type { ClientOptions } from "@kvs/client";
import type { ClientTlsFiles } from "@kvs/node/internal";
import { type Command, InvalidArgumentError, Option } from "commander";
import type { CertificateFlags } from "./commands/certificates.ts";
import { CommandFailure, type Invocation, callersPath, unreadable } from "./invocation.ts";
import { durationIn } from "./quantity-arguments.ts";

const load = () => import("./commands/certificates.ts");

const FILES = {
  authority: "trust these certificate authorities for kvss://",
  certificate: "present this client certificate for kvss://",
  key: "use this private key for the client certificate",
  revoked: "reject the certificates in these revocation lists",
} as const;
const AUTHORITY_DAYS = 3650;
const HOLDER_DAYS = 365;
const DAYS_MAX = 36_500;

export function addCertificateCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
): void {
  const group = program
    .command("certificate")
    .description("manage a certificate authority for TLS, without a server");
  const add = (name: string, description: string): Command =>
    group
      .command(name)
      .description(description)
      .option("--dir <folder>", "use this directory for the certificate authority", "certificates");
  const addHolder = (name: string, description: string): Command =>
    add(name, description)
      .addOption(daysOption(HOLDER_DAYS))
      .option("--replace", "renew an existing certificate");
  add("create-authority", "create the certificate authority")
    .addOption(daysOption(AUTHORITY_DAYS))
    .action(async (flags: CertificateFlags, command: Command) =>
      (await load()).authority(invocationOf(command), flags),
    );
  addHolder("create-node <name>", "create a certificate for a node")
    .option(
      "--host <host>",
      "add a host name or address that clients use for the node; may be repeated (default: the node's name)",
      host,
    )
    .action(async (name: string, flags: CertificateFlags, command: Command) =>
      (await load()).node(invocationOf(command), name, flags),
    );
  addHolder("create-client <user>", "create a client certificate that logs in as a user").action(
    async (name: string, flags: CertificateFlags, command: Command) =>
      (await load()).client(invocationOf(command), name, flags),
  );
  add("revoke <file>", "add a certificate to the revocation list").action(
    async (file: string, flags: CertificateFlags, command: Command) =>
      (await load()).revoke(invocationOf(command), file, flags),
  );
  add("show [files...]", "describe certificates (default: all in --dir)").action(
    async (files: string[], flags: CertificateFlags, command: Command) =>
      (await load()).show(invocationOf(command), files, flags),
  );
}

/** Only the program's own help lists them, to keep that of each command short. */
export function addTlsOptions(command: Command): void {
  const options = Object.entries(FILES).map(
    ([name, what]) =>
      new Option(`--tls-${name}-file <file>`, `${what} (KVS_TLS_${name.toUpperCase()})`),
  );
  const nameHelp =
    "expect this name in the servers' certificates, instead of the host (KVS_TLS_SERVER_NAME)";
  options.push(new Option("--tls-server-name <name>", nameHelp));
  for (const option of options) command.addOption(option.hideHelp(command.parent !== null));
}

/**
 * Gives the option `tls` for a URL, and reads the files only then. Variables are ignored for `kvs://`, since a shell
 * may serve several clusters; a flag there is a mistake. The shell and the commands that follow changes may outlast a
 * certificate, so each new connection gets what the files hold then.
 */
export function tlsOf(command: Command): (url: string) => Promise<ClientOptions["tls"]> {
  const valueOf = (name: string): string | undefined =>
    tlsFlagOf(command, name)?.value ??
    (process.env[`KVS_TLS_${name.toUpperCase().replace("-", "_")}`] || undefined);
  let following: Promise<ClientTlsFiles> | undefined;
  return async (url) => {
    if (url.startsWith("kvss://")) {
      const files = await (following ??= followFiles(valueOf));
      return () => ({ ...files.texts, serverName: valueOf("server-name") });
    }
    const flag = [...Object.keys(FILES), "server-name"]
      .map((name) => tlsFlagOf(command, name)?.flag)
      .find((each) => each !== undefined);
    if (flag === undefined) return undefined;
    throw new CommandFailure(
      `${flag} needs a URL that begins with kvss://; pass --url, or set KVS_URL`,
    );
  };
}

/** Returns the flag with this name, if it was given. A subcommand's flag overrides its parent's. */
function tlsFlagOf(command: Command, name: string): { flag: string; value: string } | undefined {
  const flag = name in FILES ? `--tls-${name}-file` : `--tls-${name}`;
  const option = command.options.find(({ long }) => long === flag);
  const value = option && (command.getOptionValue(option.attributeName()) as string | undefined);
  if (value !== undefined) return { flag, value };
  return command.parent === null ? undefined : tlsFlagOf(command.parent, name);
}

/** A change that is unusable is passed over. If the earlier files then fail, the connection's error says why. */
async function followFiles(fileOf: (name: string) => string | undefined): Promise<ClientTlsFiles> {
  const files = Object.keys(FILES).map((name) => [name, fileOf(name)] as const);
  const texts = Object.fromEntries(files.map(([name, file]) => [name, readFile(file)]));
  const paths = Object.fromEntries(files.map(([name, file]) => [name, file && callersPath(file)]));
  const node = await import("@kvs/node/internal");
  return new node.ClientTlsFiles(paths, texts, () => undefined);
}

function readFile(file: string | undefined): string | undefined {
  try {
    return file === undefined ? undefined : readFileSync(callersPath(file), "utf8");
  } catch (error) {
    throw unreadable(file!, error);
  }
}

function daysOption(defaultDays: number): Option {
  return new Option("--days <n>", "make the certificate valid for this many days")
    .argParser(days)
    .default(defaultDays, `${defaultDays}d`);
}

function days(text: string): number {
  const value = durationIn("days")(text);
  if (value >= 1 && value <= DAYS_MAX) return value;
  throw new InvalidArgumentError(`It must be from 1 to ${DAYS_MAX}.`);
}

function host(text: string, earlier: readonly string[] = []): readonly string[] {
  const isAddress = isIP(text) !== 0 && !text.includes("%");
  if (isAddress || /^(?:\*\.)?[\w-]+(?:\.[\w-]+)*$/.test(text)) return [...earlier, text];
  throw new InvalidArgumentError("It must be one host name or IP address, without a port.");
}
