/**
 * What files need on Windows and nowhere else.
 *
 * Sources: libuv's src/win/fs.c and src/win/error.c; Microsoft, "Naming Files, Paths, and Namespaces".
 */
import { open, rename, unlink } from "node:fs/promises";
import { errnoOf } from "./disk-error.ts";
import { setTimeout } from "../real-timers.ts";

export const IS_WINDOWS: boolean = process.platform === "win32";

/** The pauses between attempts, about five seconds in all. A scan of one file rarely takes a second. */
const PAUSES_MS: readonly number[] = [1, 5, 20, 50, 100, 200, 400, 800, 1200, 2200];

/** Devices have these names in every folder, whatever extension follows. */
const DEVICE = /^(?:con|prn|aux|nul|com[1-9¹²³]|lpt[1-9¹²³]) *(?:\.|$)/iu;

/** As `rename` of `node:fs/promises`. On Windows it waits some seconds for a program that holds one of the files. */
export function renameFile(from: string, to: string): Promise<void> {
  // An open target gives ERROR_ACCESS_DENIED, an open source ERROR_SHARING_VIOLATION.
  return whileHeld(
    () => rename(from, to),
    (errno) => errno === "EBUSY" || errno === "EPERM",
  );
}

/** As `unlink`, waiting as `renameFile` does. */
export function removeFile(path: string): Promise<void> {
  // A file that a scanner has mapped gives EPERM. So does one whose removal only waits for its last handle, and that may be ours.
  return whileHeld(
    () => unlink(path),
    async (errno) => errno === "EBUSY" || (errno === "EPERM" && (await isReadableFile(path))),
  );
}

/**
 * Repeats a call while another program holds its file. Virus scanners, the search index and backup programs open each new file
 * for a moment, and Windows refuses meanwhile what they do not share. Other systems make the call once.
 *
 * @param isHeld Whether an error of this name may pass.
 */
export function whileHeld<T>(
  call: () => Promise<T>,
  isHeld: (errno: string | undefined) => boolean | Promise<boolean> = (errno) => errno === "EBUSY",
  pausesMs: readonly number[] = IS_WINDOWS ? PAUSES_MS : [],
): Promise<T> {
  const [pauseMs, ...later] = pausesMs;
  if (pauseMs === undefined) return call();
  return call().catch(async (error: unknown) => {
    if (!(await isHeld(errnoOf(error)))) throw error;
    await new Promise((resolve) => void setTimeout(resolve, pauseMs));
    return whileHeld(call, isHeld, later);
  });
}

async function isReadableFile(path: string): Promise<boolean> {
  const file = await open(path).catch(() => undefined);
  try {
    return (await file?.stat())?.isFile() ?? false;
  } finally {
    await file?.close();
  }
}

/**
 * Why Windows should not get a file or folder of this name; `undefined` if it may.
 *
 * Node.js puts `\\?\` before each path, which turns the system's own checks off. It would create `aux` or `data.`, which
 * Explorer can neither open nor delete, and `copy-12:00` would become a hidden stream of an empty file `copy-12`.
 */
export function problemOfName(name: string): string | undefined {
  const character = /[<>:"|?*]/u.exec(name)?.[0];
  if (character !== undefined) return `Windows does not allow ${character} in a file name`;
  if (/\p{Cc}/u.test(name)) {
    return String.raw`the name contains a control character, such as the \n of "C:\new" in JavaScript (use "C:/new")`;
  }
  if (/[. ]$/u.test(name)) return "Windows does not allow a file name to end with a dot or a space";
  return DEVICE.test(name) ? "Windows reserves this name for a device" : undefined;
}
