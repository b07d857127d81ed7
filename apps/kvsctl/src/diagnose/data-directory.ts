/** What the files of a server say about it. They are only read, without a lock or a key, so the server may run or refuse to start. */
import { open, readFile, readdir, stat, statfs } from "node:fs/promises";
import { join, relative, sep } from "node:path";
import { PAGE_BYTES, decodeFileHeader, toPageId } from "@kvs/pager/internal";
import { type LogLine, logLineWithoutData } from "@kvs/server-app";
import { CommandFailure, callersPath } from "../invocation.ts";
import { NODE_FILE_FIELDS, keepFields } from "./allowed-fields.ts";
import { type Report } from "./report.ts";

/** The names that KVS gives to files: ARCHITECTURE.md. Other files in the folder are only counted. */
const OWN_FILE =
  /^(?:state-\d+\/)?(?:(?:log|raft)\/(?:[\da-f]+\.wal|keys)|pages\.kvs|node\.json|lock|keys|sessions|history|image|standalone)$/;
const LOG_BYTES_MAX: number = 1 << 20;

/** @throws {CommandFailure} if the folder is no data directory. */
export async function gatherDataDirectory(dataDir: string, report: Report): Promise<void> {
  const folder = callersPath(dataDir);
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(
    (cause: unknown) => {
      const { code } = cause as NodeJS.ErrnoException;
      throw new CommandFailure(`the directory ${dataDir} cannot be read (${code})`, { cause });
    },
  );
  const paths = entries
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)).replaceAll(sep, "/"));
  const own = paths.filter((path) => OWN_FILE.test(path)).toSorted();
  if (own.length === 0) {
    throw new CommandFailure(
      `${dataDir} contains no KVS data; specify the data directory with --data-dir`,
    );
  }
  await report.attempt("data-dir/files.json", async () => {
    const { bsize, blocks, bavail } = await statfs(folder);
    report.addJson("data-dir/files.json", {
      fileSystem: { bytes: blocks * bsize, availableBytes: bavail * bsize },
      files: await Promise.all(own.map((path) => describeFile(folder, path))),
      otherFileCount: paths.length - own.length,
    });
  });
  if (own.includes("node.json")) {
    await report.attempt("data-dir/node.json", async () => {
      const line = await readFile(join(folder, "node.json"), "utf8");
      const content = parseJson(line.slice(line.indexOf(" ") + 1)); // behind its checksum
      report.addJson("data-dir/node.json", keepFields(content, NODE_FILE_FIELDS) ?? "damaged");
    });
  }
  await report.attempt("data-dir/page-headers.json", async () => {
    const files = own.filter((path) => path.endsWith("pages.kvs"));
    const headers = files.map(async (path) => [path, await readHeaders(join(folder, path))]);
    report.addJson("data-dir/page-headers.json", Object.fromEntries(await Promise.all(headers)));
  });
}

async function describeFile(folder: string, path: string): Promise<object> {
  const found = await stat(join(folder, path)).catch(() => undefined); // a running server deletes segments
  if (found === undefined) return { path };
  return {
    path,
    bytes: found.size,
    modifiedAt: found.mtime,
    mode: (found.mode & 0o777).toString(8),
  };
}

/** Both copies. They have only numbers: the format, the latest checkpoint, and whether the store was closed. */
async function readHeaders(path: string): Promise<unknown[]> {
  const bytes = await readPart(path, 0, 2 * PAGE_BYTES);
  return [0, 1].map((id) => {
    const page = bytes.subarray(id * PAGE_BYTES, (id + 1) * PAGE_BYTES);
    return decodeFileHeader(page, toPageId(id), path, Infinity) ?? "damaged";
  });
}

/** The end of `kvs.log`, which tells why a server has stopped or does not start. */
export async function gatherLogFile(logDir: string, report: Report): Promise<void> {
  await report.attempt("log.jsonl", async () => {
    const path = join(callersPath(logDir), "kvs.log");
    const start = Math.max(0, (await stat(path)).size - LOG_BYTES_MAX);
    const lines = (await readPart(path, start, LOG_BYTES_MAX)).toString().split("\n");
    report.addLines("log.jsonl", lines.map(parseJson).filter(isLogLine).map(logLineWithoutData));
  });
}

function isLogLine(value: unknown): value is LogLine {
  const { timestamp, level, component, message } = Object(value) as Partial<LogLine>;
  return [timestamp, level, component, message].every((field) => typeof field === "string");
}

function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

async function readPart(path: string, position: number, length: number): Promise<Buffer> {
  await using file = await open(path);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
  return buffer.subarray(0, bytesRead);
}
