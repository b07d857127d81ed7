import { writeFile } from "node:fs/promises";
import { gzipSync } from "node:zlib";
import { packTar } from "modern-tar";
import type * as Files from "../diagnose/data-directory.ts";
import { Report } from "../diagnose/report.ts";
import { gatherNodes } from "../diagnose/running-nodes.ts";
import { CommandFailure, type Invocation, callersPath } from "../invocation.ts";

export interface DiagnoseFlags {
  readonly dataDir?: string;
  readonly logDir?: string;
}

/** It loads the whole server. */
const loadFiles = (): Promise<typeof Files> => import("../diagnose/data-directory.ts");

const CONTENTS =
  "The archive contains no keys, documents, query values, accounts or secrets. " +
  "It names nodes and their addresses, and the databases, " +
  "collections and fields of slow or running queries.";

/** Writes one archive for a bug report, from the running nodes or from a data directory: docs/operating/diagnose.md. */
export async function diagnose(
  invocation: Invocation,
  givenFile: string | undefined,
  { dataDir, logDir }: DiagnoseFlags,
  version: string | undefined,
): Promise<void> {
  const createdAt = new Date().toISOString();
  const name = `kvs-diagnosis-${createdAt.replaceAll(/[-:]|\.\d+/g, "")}`;
  const file = givenFile ?? `${name}.tar.gz`;
  const report = new Report();
  const nodes = dataDir === undefined ? await gatherNodes(invocation, report) : [];
  if (dataDir !== undefined) await (await loadFiles()).gatherDataDirectory(dataDir, report);
  if (logDir !== undefined) await (await loadFiles()).gatherLogFile(logDir, report);
  const missing = report.missing.toSorted((a, b) => (a.part < b.part ? -1 : 1));
  const kvsctl = { version, node: process.versions.node, platform: process.platform };
  report.addJson("summary.json", { createdAt, contents: CONTENTS, kvsctl, nodes, missing });
  await writeArchive(file, name, report.files);

  const { output } = invocation;
  if (output.isJson) return output.value({ file, nodes, missing });
  for (const { part, reason } of missing)
    process.stderr.write(`kvsctl: missing ${part}: ${reason}\n`);
  await output.line(`wrote ${file} with diagnostics for ${dataDir ?? nodes.join(", ")}`);
  await output.say(CONTENTS);
}

async function writeArchive(file: string, folder: string, files: Report["files"]): Promise<void> {
  const entries = [...files.keys()].toSorted().map((path) => {
    const body = Buffer.from(files.get(path)!);
    return { header: { name: `${folder}/${path}`, size: body.length }, body };
  });
  const archive = gzipSync(await packTar(entries));
  try {
    await writeFile(callersPath(file), archive, { flag: "wx", mode: 0o600 });
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    const problem = code === "EEXIST" ? "already exists" : `cannot be written (${code})`;
    throw new CommandFailure(`${file} ${problem}; choose another file name`, { cause });
  }
}
