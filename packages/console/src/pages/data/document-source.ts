/** Reads the rows of a query. A row of the past gets a note on what became of its document, and a row of `$near` one with its distance. */
import { type AnyDocument, documentOf, entriesOf, memberOf, toPlain } from "@kvs/codec/internal";
import { type Api, type Page } from "../../api/api.ts";
import {
  type CollectionName,
  type Viewpoint,
  collectionPath,
  countMatches,
  exactAnswer,
  exactBody,
  findPage,
} from "../../api/documents.ts";
import { areSame } from "../../values/changes.ts";
import { DISTANCE, type Near, formatDistance, nearOf } from "../map/places.ts";
import { type DocumentSource } from "./document-window.ts";
import type { Query } from "./query-bar.tsx";
import { filterOfDocuments, keyOf } from "./row-identity.ts";

export interface SourceOptions extends Viewpoint {
  /** The fields that identify a document. If they are given, each row is compared with its present document. */
  readonly comparedBy?: readonly string[] | undefined;
}

export function sourceOf(
  api: Api,
  name: CollectionName,
  query: Query,
  { comparedBy, ...viewpoint }: SourceOptions,
): DocumentSource & { readonly noteTitle?: string } {
  const reading = (asked: Query): DocumentSource => ({
    find: (skip, limit, signal) => {
      const page = { ...asked, ...viewpoint, skip, limit };
      return findPage(api, name, page, signal);
    },
    count: (signal) => countMatches(api, name, { filter: asked.filter, ...viewpoint }, signal),
  });
  if (comparedBy !== undefined) {
    const source = reading(query);
    const find: DocumentSource["find"] = async (skip, limit, signal) => {
      const found = await source.find(skip, limit, signal);
      if (found.documents.length === 0) return found;
      const filter = filterOfDocuments(found.documents, comparedBy);
      const present = api.pages("POST", `${collectionPath(name)}/find`, {
        ...exactAnswer<Page<AnyDocument>>(),
        body: exactBody({ filter, projection: query.projection }),
        signal,
      });
      // The past is worth showing even if the comparison fails, as with a projection that needs the query's filter.
      const notes = await fatesOf(found.documents, present, comparedBy).catch(() => []);
      return { ...found, notes };
    };
    return { ...source, find, noteTitle: "Now" };
  }
  const near = nearOf(query.filter);
  if (viewpoint.as !== undefined || near === undefined) return reading(query);
  const projection = documentOf([
    ...entriesOf(query.projection ?? {}),
    [DISTANCE, { $meta: "geoNearDistance" }],
  ]);
  return { ...notingDistances(reading({ ...query, projection }), near), noteTitle: "Distance" };
}

async function fatesOf(
  past: readonly AnyDocument[],
  present: AsyncIterable<Page<AnyDocument>>,
  identity: readonly string[],
): Promise<string[]> {
  const keys = past.map((document) => keyOf(document, identity));
  const fates = past.map(() => "deleted");
  for await (const { items } of present) {
    for (const document of items) {
      const key = keyOf(document, identity);
      for (const [at, old] of past.entries())
        if (keys[at] === key && fates[at] !== "same")
          fates[at] = areSame(old, document) ? "same" : "changed";
    }
  }
  return fates;
}

function notingDistances(source: DocumentSource, { unitMeters }: Near): DocumentSource {
  return {
    ...source,
    async find(skip, limit, signal) {
      const { documents, hasMore } = await source.find(skip, limit, signal);
      const notes = documents.map((document) =>
        formatDistance(Number(toPlain(memberOf(document, DISTANCE)!)), unitMeters),
      );
      const stored = documents.map((document) =>
        documentOf(entriesOf(document).filter(([field]) => field !== DISTANCE)),
      );
      return { documents: stored, hasMore, notes };
    },
  };
}
