import { realpathSync } from "node:fs";
import { realpath } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";

/** One name for all paths of a folder, whether the folder exists yet or not: absolute, and without symbolic links. */
export function canonicalPath(path: string): string {
  const absolute = resolve(path);
  try {
    return realpathSync.native(absolute);
  } catch {
    const parent = dirname(absolute);
    return parent === absolute ? absolute : join(canonicalPath(parent), basename(absolute));
  }
}

/**
 * The path under which a folder is to be used from now on. Deployment tools link `releases/1/data` to a folder that is kept,
 * and remove the release while its program may still run. A path without links stays as it was written, for messages.
 */
export function withoutLinks(path: string): string {
  if (hasNarrowRights()) return path;
  const canonical = canonicalPath(path);
  return canonical === resolve(path) ? path : canonical;
}

/** As `withoutLinks`, for an absolute path on a volume that may hang. It does not block the thread, and never fails. */
export async function followLinks(path: string): Promise<string> {
  const parent = dirname(path);
  if (hasNarrowRights() || parent === path) return path;
  return realpath(path).catch(async () => join(await followLinks(parent), basename(path)));
}

interface DenoGlobal {
  readonly permissions: { querySync(right: { name: string }): { readonly state: string } };
}

/** `node --permission` and Deno grant paths as they are written, so a right to a link is none to the path behind it. */
function hasNarrowRights(): boolean {
  const { Deno: deno } = globalThis as { Deno?: DenoGlobal };
  const { permission } = process as Partial<typeof process>;
  return ["read", "write"].some((name) =>
    deno === undefined
      ? permission?.has(`fs.${name}`, resolve("/")) === false
      : deno.permissions.querySync({ name }).state !== "granted",
  );
}
