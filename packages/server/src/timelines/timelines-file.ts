/**
 * The file `history` in a store's directory, which lists the store's timelines. Normally a row of the cluster's
 * database lists them. But a timeline begins before that row can be written: a promotion is decided while no cluster
 * runs, and a stream reader learns of a timeline before it applies the row. The file bridges that time.
 *
 * Format: docs/formats/history.md.
 */
import { crc32, decodeUtf8, encodeUtf8, isUtf8 } from "@kvs/codec/internal";
import { type Environment, readFullyAt } from "@kvs/env/internal";
import { replaceFile } from "@kvs/txn/internal";
import * as z from "zod/mini";
import { serverError } from "../base/server-error.ts";
import { type History } from "./history.ts";
import { TIMELINES } from "./timelines-schema.ts";

export const TIMELINES_FILE = "history";

export interface TimelinesNote {
  readonly history: History;
  /**
   * The cluster that began the last timeline. With it, that cluster does not begin another after a restart. Stream
   * readers omit it.
   */
  readonly clusterId?: number | undefined;
  /**
   * Set on a stream reader when a source with the same timelines lacked the reader's newest commit, as happens after
   * the source's files were replaced by older ones. It stays set until a source continues the reader's data. Rules 3
   * and 4 in puller.ts explain its use.
   */
  readonly isAheadOfSource?: boolean | undefined;
}

const NOTE = z.object({
  history: TIMELINES,
  clusterId: z.optional(z.number()),
  isAheadOfSource: z.optional(z.boolean()),
});

/** Replaces the file in a store's directory. The file is durable when this resolves. */
export function writeTimelinesFile(
  environment: Environment,
  directory: string,
  note: TimelinesNote,
): Promise<void> {
  const bytes = encodeUtf8(lineOf(JSON.stringify(note)));
  return replaceFile(environment, directory, `${directory}/${TIMELINES_FILE}`, bytes);
}

/** @throws {KvsError} `SERVER_DAMAGED_NODE`; errors of the disk. */
export async function readTimelinesFile(
  { disk }: Environment,
  directory: string,
): Promise<TimelinesNote | undefined> {
  const path = `${directory}/${TIMELINES_FILE}`;
  const stat = await disk.stat(path);
  if (stat === undefined) return undefined;
  // A process may have been killed between replacing the file and syncing the directory.
  await disk.syncDirectory(directory);
  const bytes = new Uint8Array(stat.sizeBytes);
  const file = await disk.open(path, { readOnly: true });
  await readFullyAt(file, bytes, 0).finally(() => file.close());
  const line = isUtf8(bytes) ? decodeUtf8(bytes) : "";
  const text = line.slice(line.indexOf(" ") + 1, -1);
  const note = line === lineOf(text) ? NOTE.safeParse(JSON.parse(text)).data : undefined;
  if (note !== undefined) return note;
  const message =
    `${path} is damaged, so it is unknown which timeline the data belongs to; ` +
    "copy the file from another node, or use an empty directory";
  throw serverError("SERVER_DAMAGED_NODE", message, { details: { path } });
}

function lineOf(text: string): string {
  return `${crc32(encodeUtf8(text)).toString(16).padStart(8, "0")} ${text}\n`;
}
