/** The options that make a collection capped, ordered or a time series. */
import type { CollectionDescription } from "@kvs/protocol";
import { type Context, createContext } from "preact";
import { isApiError } from "./api-error.ts";
import { type Api } from "./api.ts";
import { type CollectionName, collectionPath } from "./documents.ts";

export type CollectionOptions = CollectionDescription["options"];

/** The options of the collection whose page is shown. `undefined` while they are loaded. */
export const ShownOptions: Context<CollectionOptions | undefined> = createContext<
  CollectionOptions | undefined
>({});

/** A collection that does not exist yet has none, and neither has one that the role may not describe. */
export async function loadOptions(
  api: Api,
  name: CollectionName,
  signal: AbortSignal,
): Promise<CollectionOptions> {
  try {
    return (await api.get<CollectionDescription>(collectionPath(name), { signal })).options;
  } catch (error) {
    if (isApiError(error, "HTTP_NOT_FOUND", "FORBIDDEN")) return {};
    throw error;
  }
}
