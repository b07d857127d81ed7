import { existsSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { badArgument } from "@kvs/protocol/internal";
import { storePaths } from "@kvs/txn/internal";
import { checkFolder } from "../src/engine/open/open-database.ts";

/** What `open` needs of a `URL`, whose type a program may not have. */
export interface FileUrl {
  readonly href: string;
}

/**
 * The folder that the argument of `open` stands for. Paths come from `.env` files, where no shell expands `~`, and where other
 * databases are written as `file:./dev.db`.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export function folderOf(given: string | FileUrl): string {
  const path = typeof given === "object" ? (given?.href ?? given) : given;
  // Released versions made a folder of that very name, and its data must not vanish.
  const isSpecial = typeof path === "string" && /^(?:~(?:$|[/\\])|file:)/iu.test(path);
  if (!isSpecial || existsSync(storePaths(path).pages)) {
    checkFolder(path);
    return path;
  }
  return path.startsWith("~") ? join(homedir(), path.slice(1)) : pathOfUrl(path);
}

function pathOfUrl(url: string): string {
  const rest = url.slice("file:".length);
  const isPlain = rest !== "" && rest !== ":memory:" && !/[?#]/u.test(rest);
  try {
    // By the standard, `file:dev.db` is in the root. Those who write it mean the current directory.
    if (isPlain) return rest.startsWith("/") ? fileURLToPath(url) : decodeURIComponent(rest);
  } catch {
    // It has a host, or a wrong escape.
  }
  const expected = "file:./data or file:///var/data, without a host or parameters";
  throw badArgument(
    "path",
    `a file URL must name a folder, such as ${expected}; for an in-memory database, open ":memory:"`,
  );
}

/** Tells a file or folder from all others that exist, also from its copies. @throws as `fs.statSync`. */
export function identifyFile(path: string): string {
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}:${ino}`;
}
