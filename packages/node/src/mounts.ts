import { readFileSync } from "node:fs";

/** The text of a file of `/proc` or `/sys`; `undefined` if there is none, or it may not be read. */
export type SystemFiles = (path: string) => string | undefined;

/** A line of `/proc/self/mountinfo`: proc_pid_mountinfo(5). */
export interface Mount {
  /** The major and the minor number of its file system, such as `254:0`. */
  readonly device: string;
  /** The file or folder of its file system that is mounted. */
  readonly root: string;
  /** Where this process sees it. */
  readonly point: string;
  readonly type: string;
  /** Those of the file system, such as the controllers of control groups. */
  readonly options: readonly string[];
}

/** The mounts of this process, later ones over earlier ones; none on other systems than Linux. */
export function readMounts(read: SystemFiles): Mount[] {
  return (read("/proc/self/mountinfo") ?? "").split("\n").flatMap((line) => {
    const [ofMount = "", ofSystem] = line.split(" - ");
    const [, , device = "", root, point] = ofMount.split(" ");
    if (ofSystem === undefined || root === undefined || point === undefined) return [];
    const [type = "", , options = ""] = ofSystem.split(" ");
    return [
      { device, root: unescaped(root), point: unescaped(point), type, options: options.split(",") },
    ];
  });
}

/**
 * The innermost mount that holds a path, or is mounted at it. Of two at one folder, the later one covers the earlier.
 *
 * @param path Absolute, and without links.
 */
export function mountOf(read: SystemFiles, path: string): Mount | undefined {
  return readMounts(read)
    .filter(({ point }) => `${path}/`.startsWith(point.replace(/\/?$/, "/")))
    .toSorted((a, b) => a.point.length - b.point.length)
    .at(-1);
}

export function readSystemFile(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}

/** The kernel writes blanks and backslashes of a path as three octal digits. */
function unescaped(path: string): string {
  return path.replaceAll(/\\([0-7]{3})/g, (_, digits: string) =>
    String.fromCodePoint(Number.parseInt(digits, 8)),
  );
}
