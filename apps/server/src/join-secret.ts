import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { badArgument } from "@kvs/protocol";
import { type SettingFiles } from "./settings/setting-files.ts";
import { SETTINGS, type ServerConfig } from "./settings/settings.ts";

/** The secret never expires, so it must be too long to guess: this many hexadecimal digits are 128 bits. */
const CHARACTERS_MIN = 32;

/**
 * Gives the join token that the cluster's shared secret stands for now; `undefined` without a secret.
 *
 * @throws {KvsError} `BAD_OPTION` if the file cannot be read, or is too short.
 */
export async function followSharedToken(
  { joinSecretFile: path = "" }: ServerConfig,
  files: SettingFiles,
): Promise<(() => string) | undefined> {
  if (path === "") return undefined;
  const setting = SETTINGS.joinSecretFile.path;
  const text = await readFile(path, "utf8").catch(({ code }: NodeJS.ErrnoException) => {
    throw badArgument(setting, `${setting}: ${path} cannot be read (${code})`);
  });
  return files.follow("joinSecretFile", { text, parse: (content) => tokenOf(content, path) });
}

function tokenOf(content: string, path: string): string {
  const setting = SETTINGS.joinSecretFile.path;
  const secret = content.trim();
  if (secret.length < CHARACTERS_MIN) {
    const message = `${path} needs at least ${CHARACTERS_MIN} characters; fill it with: openssl rand -hex 32`;
    throw badArgument(setting, `${setting}: ${message}`);
  }
  return createHash("sha256").update(secret).digest("hex");
}
