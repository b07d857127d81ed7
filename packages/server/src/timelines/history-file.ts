/**
 * The file `history` in a store's directory. A timeline begins before its row can be committed: a promotion decides on it
 * while no cluster runs, and a follower learns of it before it applies the row. The file covers that time.
 *
 * Format: docs/formats/history.md.
 */
import { crc32, decodeUtf8, encodeUtf8, isUtf8 } from "@kvs/codec";
import { type Environment, readFullyAt } from "@kvs/env";
import { replaceFile } from "@kvs/txn";
import * as z from "zod/mini";
import { serverError } from "../base/server-error.ts";
import { type History } from "./history.ts";
import { HISTORY } from "./history-schema.ts";

export const HISTORY_FILE = "history";

export interface HistoryNote {
  readonly history: History;
  /** The cluster for which the last timeline was begun, so that it does not begin another one. Followers have none. */
  readonly clusterId?: number | undefined;
  /** Of a follower: a source with this history has lacked its newest commit, and no source has given it commits since. */
  readonly isAheadOfSource?: boolean | undefined;
}

const NOTE = z.object({
  history: HISTORY,
  clusterId: z.optional(z.number()),
  isAheadOfSource: z.optional(z.boolean()),
});

/** @param directory The store's. The file is durable when this resolves. */
export function writeHistoryFile(
  environment: Environment,
  directory: string,
  note: HistoryNote,
): Promise<void> {
  const bytes = encodeUtf8(lineOf(JSON.stringify(note)));
  return replaceFile(environment, directory, `${directory}/${HISTORY_FILE}`, bytes);
}

/** @throws {KvsError} `SERVER_DAMAGED_NODE`; errors of the disk. */
export async function readHistoryFile(
  { disk }: Environment,
  directory: string,
): Promise<HistoryNote | undefined> {
  const path = `${directory}/${HISTORY_FILE}`;
  const stat = await disk.stat(path);
  if (stat === undefined) return undefined;
  await disk.syncDirectory(directory); // a process that was killed may have replaced the file without it
  const bytes = new Uint8Array(stat.sizeBytes);
  const file = await disk.open(path, { readOnly: true });
  await readFullyAt(file, bytes, 0).finally(() => file.close());
  const line = isUtf8(bytes) ? decodeUtf8(bytes) : "";
  const text = line.slice(line.indexOf(" ") + 1, -1);
  const note = line === lineOf(text) ? NOTE.safeParse(JSON.parse(text)).data : undefined;
  if (note !== undefined) return note;
  const message = `${path} is damaged, so it is unknown which history the data belong to; copy it from another node, or use an empty directory`;
  throw serverError("SERVER_DAMAGED_NODE", message, { details: { path } });
}

function lineOf(text: string): string {
  return `${crc32(encodeUtf8(text)).toString(16).padStart(8, "0")} ${text}\n`;
}
