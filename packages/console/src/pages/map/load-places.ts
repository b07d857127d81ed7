/** The requests of the Map tab. */
import type { IndexDescription } from "@kvs/protocol";
import { isApiError } from "../../api/api-error.ts";
import { type Api } from "../../api/api.ts";
import { type CollectionName, collectionPath } from "../../api/documents.ts";
import { readDocuments } from "../../api/read-documents.ts";
import type { Query } from "../data/query-bar.tsx";
import { isOnEarth } from "./map-layout.ts";
import { DISTANCE, type Near, type Place, nearOf, placesOf } from "./places.ts";

const DOCUMENTS_MAX = 2000;
/** Each figure is an element that moves with the map, and one `MultiPoint` may have 250,000. */
const FIGURES_MAX = 10_000;

export interface PlaceQuestion {
  readonly name: CollectionName;
  readonly query: Query;
  readonly field: string;
  readonly label: string;
  readonly isPlane: boolean;
  /** Whether all fields are read. A document of a time series cannot be read again by its id. */
  readonly isWhole: boolean;
}

export interface FoundPlaces {
  readonly places: readonly Place[];
  readonly near: Near | undefined;
  readonly isPlane: boolean;
  /** The documents that were read, and have no valid location. */
  readonly unplacedCount: number;
  readonly hasMore: boolean;
}

export async function loadPlaces(
  api: Api,
  question: PlaceQuestion,
  signal: AbortSignal,
): Promise<FoundPlaces> {
  const {
    name,
    field,
    label,
    isWhole,
    query: { filter, sort },
  } = question;
  const near = nearOf(filter);
  const projection = {
    [field.split(".")[0]!]: 1,
    [label.split(".")[0]!]: 1,
    ...(near && { [DISTANCE]: { $meta: "geoNearDistance" } }),
  };
  const query = { filter, sort, limit: DOCUMENTS_MAX + 1, ...(!isWhole && { projection }) };
  const found = await readDocuments(api, name, query, signal);
  const documents = found.documents.slice(0, DOCUMENTS_MAX);
  const { isPlane } = question;
  const valid = placesOf(documents, field, label).filter(
    ({ figures }) => isPlane || figures.every(({ paths }) => paths.flat().every(isOnEarth)),
  );
  const places: Place[] = [];
  let room = FIGURES_MAX;
  for (const place of valid) {
    if (room > 0) places.push({ ...place, figures: place.figures.slice(0, room) });
    room -= place.figures.length;
  }
  const hasMore = found.hasMore || found.documents.length > DOCUMENTS_MAX || room < 0;
  return { places, near, isPlane, unplacedCount: documents.length - valid.length, hasMore };
}

/** The fields with a geospatial index, each with whether the index has bounds of its own, and so describes a plane. */
export async function loadIndexedFields(
  api: Api,
  name: CollectionName,
  signal: AbortSignal,
): Promise<Map<string, boolean>> {
  const indexes = await api
    .get<IndexDescription[]>(`${collectionPath(name)}/indexes`, { signal })
    .catch((error: unknown) => {
      // A role may lack the right to list them. GeoJSON is found without them.
      if (isApiError(error) && error.status >= 400 && error.status < 429) return [];
      throw error;
    });
  return new Map(
    indexes.flatMap(({ key, min = -180, max = 180 }) =>
      Object.keys(key)
        .filter((path) => key[path] === "2d" || key[path] === "2dsphere")
        .map((path) => [path, min !== -180 || max !== 180] as const),
    ),
  );
}
