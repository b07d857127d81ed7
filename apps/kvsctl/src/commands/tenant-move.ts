/** `kvsctl tenant move`. */
import type { CredentialOptions } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { type Database, checkTenantChange } from "@kvs/protocol/internal";
import {
  CommandFailure,
  type Invocation,
  connectTo,
  inDatabase,
  withDatabase,
  withUrlDatabase,
} from "../invocation.ts";
import { type Moved, moveTenant, takeBackTenant } from "../tenants/move-tenant.ts";
import { Progress } from "./backups.ts";

export interface MoveFlags {
  readonly to?: string;
  readonly address?: string;
  readonly maxPause: number;
  readonly takeBack?: boolean;
  /** Only an API key needs it: a password is never sent. */
  readonly allowPlainCredentials: boolean;
}

/** The user and the password in a URL. */
const LOGIN = /(?<=^kvss?:\/\/)[^/?]*@/;

/** What to do about the errors whose own advice is meant for programs. */
const ADVICE: Readonly<Record<string, string>> = {
  CHANGES_OFF: "a move needs the change log of the old cluster; set its mode to auto or on",
  HISTORY_LOST:
    "the change log of the old cluster discarded changes before they were copied; " +
    "raise --max-bytes and --max-age with kvsctl change-log set, and run the command again",
};

export async function move(invocation: Invocation, name: string, flags: MoveFlags): Promise<void> {
  const { options, output } = invocation;
  const { to = "", maxPause: pauseMsMax } = flags;
  if (flags.takeBack === true) return takeBack(invocation, name);
  if (!/^kvss?:\/\/./.test(to))
    throw new CommandFailure("specify the new cluster's URL, such as --to kvs://admin@host:5000");
  const newUrl = withUrlDatabase(withoutLogin(to), name);
  const address = flags.address ?? newUrl.replace(/\?.*/, "");
  checkTenantChange({ action: "change", name, state: "moved", movedTo: address });
  const progress = new Progress(!output.isJson);
  const run = async (source: Database): Promise<Moved> => {
    const target = await connectAs(options, to, credentialsFor(to, flags)).catch(explainLogin);
    return moveTenant({
      environment: createNodeEnvironment(),
      name,
      source,
      target,
      connectAs: (user, password) => connectAs(options, newUrl, { user, password }),
      address,
      pauseMsMax,
      show: (text) => progress.show(text),
    }).finally(() => target.close());
  };
  const moved = await withDatabase(inDatabase(invocation, name), run)
    .catch(explainChanges)
    .finally(() => progress.clear());
  if (output.isJson) return output.value({ name, ...moved });
  const pause = moved.pausedMs === undefined ? "" : `; its writes paused for ${moved.pausedMs} ms`;
  await output.say(`the tenant ${name} has moved to ${moved.address}${pause}`);
  await output.say(`the old cluster keeps a copy until you run kvsctl tenant delete ${name} there`);
}

export function withoutLogin(url: string): string {
  return url.replace(LOGIN, "");
}

/** Connects with other credentials than those of the command. */
export function connectAs(
  options: Invocation["options"],
  url: string,
  credentials: CredentialOptions,
): ReturnType<typeof connectTo> {
  return connectTo({ ...options, url, credentials: () => Promise.resolve(credentials) }, {});
}

async function takeBack(invocation: Invocation, name: string): Promise<void> {
  const { output } = invocation;
  await withDatabase(invocation, (source) => takeBackTenant(source, name));
  if (output.isJson) await output.value({ name, outcome: "back" });
  await output.say(
    `the tenant ${name} is active here again, with the data that it had when it moved`,
  );
}

/** The credentials of the old cluster are never sent to the new one. */
function credentialsFor(url: string, flags: MoveFlags): CredentialOptions {
  const { KVS_TO_PASSWORD, KVS_TO_API_KEY } = process.env;
  const login = LOGIN.exec(url)?.[0];
  if (login !== undefined) return login.includes(":") ? {} : { password: KVS_TO_PASSWORD };
  return {
    apiKey: KVS_TO_API_KEY?.trim() || undefined,
    allowPlainCredentials: flags.allowPlainCredentials,
  };
}

function explainLogin(error: unknown): never {
  if (!isKvsError(error, "UNAUTHENTICATED", "BAD_OPTION")) throw error;
  const advice = "include a user name in --to and set KVS_TO_PASSWORD, or set KVS_TO_API_KEY";
  throw new CommandFailure(`cannot connect to the new cluster: ${error.message}\n  ${advice}`, {
    cause: error,
  });
}

function explainChanges(error: unknown): never {
  const advice = isKvsError(error) ? ADVICE[error.code] : undefined;
  throw advice === undefined ? error : new CommandFailure(advice, { cause: error });
}
