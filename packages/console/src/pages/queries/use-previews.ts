import { type AnyDocument } from "@kvs/codec";
import { useEffect, useState } from "preact/hooks";
import { type Api, type Page } from "../../api/api.ts";
import {
  type CollectionName,
  collectionPath,
  exactAnswer,
  exactBody,
  stoppable,
} from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { type Reading } from "./stages.ts";

const PREVIEW_DOCUMENTS = 5;
/** A preview begins without a click, so it must not keep the server busy for long. */
const PREVIEW_MS = 10_000;

export type Preview =
  | {
      readonly type: "found";
      readonly documents: readonly AnyDocument[];
      readonly hasMore: boolean;
    }
  | { readonly type: "failed"; readonly error: unknown };

export interface Previews {
  /** By the key of a stage's reading. */
  readonly known: ReadonlyMap<string, Preview>;
  /** The key of the one that is being asked for. */
  readonly running: string | undefined;
  /** Has all of them asked for again. */
  readonly clear: () => void;
}

/**
 * The first documents after each stage. They are asked for one stage at a time, and not beyond one that fails. So the server runs
 * one query for this page, and an error appears at the stage that causes it.
 */
export function usePreviews(
  name: CollectionName,
  readings: readonly Reading[],
  isOn: boolean,
): Previews {
  const api = useApi();
  const [known, setKnown] = useState<ReadonlyMap<string, Preview>>(new Map());
  const wanted = readings.filter((reading) => reading.type === "reads");
  const first = wanted.find(({ key }) => known.get(key)?.type !== "found");
  const next = isOn && first !== undefined && !known.has(first.key) ? first : undefined;
  useEffect(() => {
    if (next === undefined) return undefined;
    const stop = new AbortController();
    void previewOf(api, name, next.prefix, stop.signal).then((preview) => {
      if (stop.signal.aborted) return undefined;
      // Those of stages that have changed are dropped.
      const keys = new Set(wanted.map(({ key }) => key));
      return setKnown((old) =>
        new Map([...old].filter(([key]) => keys.has(key))).set(next.key, preview),
      );
    });
    return () => stop.abort();
  }, [api, next?.key]);
  return { known, running: next?.key, clear: () => setKnown(new Map()) };
}

async function previewOf(
  api: Api,
  name: CollectionName,
  prefix: readonly AnyDocument[],
  signal: AbortSignal,
): Promise<Preview> {
  // The server refuses a stage that writes unless it is the last one, so this limit also keeps a preview from writing.
  const pipeline = [...prefix, { $limit: PREVIEW_DOCUMENTS + 1 }];
  try {
    return await stoppable(api, signal, async (comment): Promise<Preview> => {
      const body = { pipeline, comment, maxTimeMS: PREVIEW_MS, pageSize: PREVIEW_DOCUMENTS + 2 };
      for await (const { items, cursor } of resultPages(api, name, body, signal)) {
        if (items.length === 0) continue;
        const hasMore = items.length > PREVIEW_DOCUMENTS || cursor !== null;
        return { type: "found", documents: items.slice(0, PREVIEW_DOCUMENTS), hasMore };
      }
      return { type: "found", documents: [], hasMore: false };
    });
  } catch (error) {
    return { type: "failed", error };
  }
}

/** @param body That of `aggregate`. */
export function resultPages(
  api: Api,
  name: CollectionName,
  body: object,
  signal: AbortSignal,
): AsyncGenerator<Page<AnyDocument>> {
  const options = { ...exactAnswer<Page<AnyDocument>>(), body: exactBody(body), signal };
  return api.pages("POST", `${collectionPath(name)}/aggregate`, options);
}
