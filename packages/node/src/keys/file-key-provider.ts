import { type KeyProvider } from "@kvs/env";
import { open, realpath } from "node:fs/promises";
import { masterKeyProvider, unavailable } from "./master-key-provider.ts";
import { type SystemFiles, readMounts, readSystemFile } from "../mounts.ts";

/** A file of master keys has a few lines. */
const FILE_BYTES_MAX: number = 64 << 10;
/** Rights of everybody who is neither owner nor of the file's group. */
const RIGHTS_OF_OTHERS = 0o007;
/**
 * Where containers get their secrets, with modes that others may read, 0644 and 0444: there are no others. Docker and
 * Podman put them below /run/secrets; in Kubernetes a file is a link into a folder that is named after its time
 * (`newTimestampDir` in pkg/volume/util/atomic_writer.go).
 */
const SECRETS_OF_CONTAINERS = /^\/run\/secrets\/|\/\.\.\d{4}(?:_\d\d){5}\.\d+\//;

/**
 * Master keys from a text file: a name and 32 bytes in base64 on each line, the newest last.
 * `kvsctl encryption-key create` prints such a line. Keep old lines as long as data are sealed under them.
 *
 * The file is read for every call. One that others on this machine may read is refused, unless it is a container's
 * secret: who starts the container decides who is in it.
 *
 * @param path From the current directory, or absolute.
 */
export function fileKeyProvider(path: string): KeyProvider {
  const name = `the key file ${path}`;
  return masterKeyProvider({ name, read: () => readKeyFile(path, name) });
}

/**
 * The text of a file with keys.
 *
 * @param name Names the file in errors.
 * @throws {KvsError} `KEY_UNAVAILABLE` if it cannot be read, or others on this machine may read it.
 */
export async function readKeyFile(path: string, name: string): Promise<string> {
  const file = await open(path, "r").catch((error: NodeJS.ErrnoException) => {
    throw unavailable(name, `cannot be read (${error.code ?? "unknown"})`, { path });
  });
  try {
    const { mode, size } = await file.stat();
    const isOpenToOthers = process.platform !== "win32" && (mode & RIGHTS_OF_OTHERS) !== 0;
    if (isOpenToOthers && !isSecretOfContainer(await realpath(path))) {
      const what =
        "is accessible to all users of this machine; run chmod 600 on it, or use mode 0440 for a mounted secret";
      throw unavailable(name, what, { path, mode: (mode & 0o777).toString(8) });
    }
    if (size > FILE_BYTES_MAX) throw unavailable(name, "is too large to be a key file", { path });
    return await file.readFile("utf8").catch((error: NodeJS.ErrnoException) => {
      throw unavailable(name, `cannot be read (${error.code ?? "unknown"})`, { path });
    });
  } finally {
    await file.close();
  }
}

/** A secret that is mounted with `subPath` is no link. Its folder shows only as the root of its mount. */
export function isSecretOfContainer(realPath: string, read: SystemFiles = readSystemFile): boolean {
  if (SECRETS_OF_CONTAINERS.test(realPath)) return true;
  const mount = readMounts(read).findLast(({ point }) => point === realPath);
  return mount !== undefined && SECRETS_OF_CONTAINERS.test(mount.root);
}
