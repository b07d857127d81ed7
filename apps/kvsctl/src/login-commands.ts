/** The commands `setup` and `whoami`, and the credentials with which other commands log in. */
import type { CredentialOptions } from "@kvs/client";
import { type Command, Option } from "commander";
import { CommandFailure, type Invocation, withDatabase } from "./invocation.ts";

const load = () => import("./ask-person.ts");

/** The user and the password in a URL, still percent-encoded. */
const IN_URL = /^kvss?:\/\/([^/?#:]*)(:[^/?#]*)?@/;
const USE_VARIABLE = "set KVS_PASSWORD to the password";

interface LoginFlags {
  readonly user: string | undefined;
  readonly allowPlainCredentials: boolean;
}

export function addLoginCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
): void {
  program
    .command("setup")
    .description(
      "create the first account, which must be an administrator, and turn login on for all clients; prompts for a name and password",
    )
    .option(
      "--code <code>",
      "pass the one-time code from the server's log, if the server already requires a login",
    )
    .action(({ code = "" }: { code?: string }, command: Command) =>
      setUp(invocationOf(command), loginFlagsOf(command), code),
    );
  program
    .command("whoami")
    .description("print your account and its roles")
    .action((_flags, command: Command) => whoami(invocationOf(command)));
}

/** Only the program's own help lists them, to keep that of each command short. */
export function addLoginOptions(command: Command): void {
  const options = [
    new Option(
      "--user <name>",
      "log in as this user (KVS_USER), with KVS_PASSWORD or a prompt; without a user, KVS_API_KEY or KVS_JWT is used",
    ),
    new Option(
      "--allow-plain-credentials",
      "allow sending an API key, a JWT or setup credentials to another machine without TLS (KVS_ALLOW_PLAIN_CREDENTIALS=true)",
    ),
  ];
  for (const option of options) {
    const isTaken = command.options.some(({ long }) => long === option.long);
    if (!isTaken) command.addOption(option.hideHelp(command.parent !== null));
  }
}

/** Gives the client's credentials for a URL. It asks for a password when a command first connects, and only then. */
export function credentialsOf(command: Command): (url: string) => Promise<CredentialOptions> {
  let found: Promise<CredentialOptions> | undefined;
  return (url) => (found ??= findCredentials(url, loginFlagsOf(command)));
}

/** A user on the command line or in the URL wins over variables. */
async function findCredentials(url: string, flags: LoginFlags): Promise<CredentialOptions> {
  const [, userInUrl, passwordInUrl] = IN_URL.exec(url) ?? [];
  if (flags.user === undefined && passwordInUrl !== undefined) return flags;
  if (flags.user !== undefined || userInUrl !== undefined) {
    return { ...flags, password: await passwordOf() };
  }
  const given = ["KVS_USER", "KVS_API_KEY", "KVS_JWT"].filter((name) => variable(name));
  if (given.length > 1)
    throw new CommandFailure(`${given.join(" and ")} are set; set only one of them`);
  const user = variable("KVS_USER");
  if (user !== undefined) return { ...flags, user, password: await passwordOf() };
  return { ...flags, apiKey: variable("KVS_API_KEY")?.trim(), jwt: variable("KVS_JWT")?.trim() };
}

async function passwordOf(): Promise<string> {
  return variable("KVS_PASSWORD") ?? (await load()).askPerson("Password: ", USE_VARIABLE, true);
}

/** Behind the command wins over before it. */
export function loginFlagsOf(command: Command): LoginFlags {
  const { user } = command.opts<Partial<LoginFlags>>();
  const above = command.parent === null ? undefined : loginFlagsOf(command.parent);
  const isAllowed =
    above?.allowPlainCredentials ?? variable("KVS_ALLOW_PLAIN_CREDENTIALS") === "true";
  return {
    user: user ?? above?.user,
    allowPlainCredentials: isAllowed || command.getOptionValue("allowPlainCredentials") === true,
  };
}

function variable(name: string): string | undefined {
  return process.env[name] || undefined;
}

async function setUp(invocation: Invocation, flags: LoginFlags, setupCode: string): Promise<void> {
  const { askNewPassword, askPerson } = await load();
  const askName = async (): Promise<string> =>
    (await askPerson("Name of the administrator [admin]: ", "pass --user NAME", false)) || "admin";
  const [, userInUrl, passwordInUrl] = IN_URL.exec(invocation.options.url) ?? [];
  let { user } = flags;
  if (userInUrl === undefined) user ??= variable("KVS_USER") ?? (await askName());
  const password =
    passwordInUrl === undefined
      ? (variable("KVS_PASSWORD") ?? (await askNewPassword(USE_VARIABLE)))
      : undefined;
  const credentials = () => Promise.resolve({ ...flags, user, password, setupCode });
  const { options, output } = invocation;
  await withDatabase({ output, options: { ...options, credentials } }, async (database) => {
    const { name, roles } = database.whoami();
    if (output.isJson) await output.value({ name, roles });
    await output.say(`${name} is the administrator; log in with --user, or set KVS_USER`);
  });
}

function whoami(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withDatabase(invocation, async (database) => {
    const identity = database.whoami();
    const { type, name, method, roles } = identity;
    if (output.isJson) await output.value(identity);
    else if (type === "anonymous") await output.line("anonymous: the server needs no login");
    else
      await output.table(
        ["name", "type", "login method", "roles"],
        [[name, type, method, roles.join(", ")]],
      );
  });
}
