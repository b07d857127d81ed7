import { type Api } from "../../api/api.ts";
import { type CollectionName, collectionPath, exactBody } from "../../api/documents.ts";
import { pause } from "../../api/use-load.ts";
import type { IndexUsage } from "@kvs/protocol";

export const PROGRESS_MS = 1000;

export function askUsage(
  api: Api,
  name: CollectionName,
  options: Parameters<Api["get"]>[1] & object,
): Promise<IndexUsage> {
  return api.get(`${collectionPath(name)}/indexUsage`, options) as Promise<IndexUsage>;
}

/** Begins a build. The server waits for it for some seconds, and in that time reports why it fails. */
export function createIndex(
  api: Api,
  name: CollectionName,
  definition: object,
): Promise<{ readonly name: string; readonly state: "building" | "ready" }> {
  return api.post(`${collectionPath(name)}/indexes`, { body: exactBody(definition) });
}

/** Waits until an index is ready, or the signal is set. @throws {Error} if the index is gone. */
export async function untilBuilt(
  api: Api,
  name: CollectionName,
  index: string,
  signal: AbortSignal,
): Promise<void> {
  while (await pause(PROGRESS_MS, signal)) {
    const all = await api.get<{ name: string; state: string }[]>(`${collectionPath(name)}/indexes`);
    const state = all.find((each) => each.name === index)?.state;
    if (state === "ready") return;
    if (state === undefined) throw new Error(goneMessage(index));
  }
}

export function goneMessage(index: string): string {
  return (
    `the index ${index} was not built: either it was dropped, or a document could not be indexed, ` +
    `for example because of a duplicate value in a unique index`
  );
}
