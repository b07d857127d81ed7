import { type VNode } from "preact";
import { useContext, useState } from "preact/hooks";
import { ShownOptions } from "../../api/collection-options.ts";
import { type CollectionName } from "../../api/documents.ts";
import { useLoadedFields } from "../../api/use-fields.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { EmptyState } from "../../ui/empty-state.tsx";
import { SelectField } from "../../ui/field.tsx";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import { Loaded, Loading } from "../../ui/loaded.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { type Fields } from "../../values/completions.ts";
import { ShowMore, useShown } from "../data/catalog.tsx";
import { DocumentDialog } from "../data/document-dialogs.tsx";
import { QueryBar, useUrlQuery } from "../data/query-bar.tsx";
import { identityOf } from "../data/row-identity.ts";
import { type FoundPlaces, loadIndexedFields, loadPlaces } from "./load-places.ts";
import { PlaceMap } from "./place-map.tsx";
import { type Place, formatDistance, geoJsonFields, nearOf } from "./places.ts";

/** The documents that match the filter, on a map. The URL has the chosen fields as `place` and `label`. */
export function MapTab(name: CollectionName): VNode {
  const fields = useLoadedFields(name);
  const indexed = useLoad((api, signal) => loadIndexedFields(api, name, signal), []);
  const error = fields.error ?? indexed.error;
  if (error !== undefined) return <ErrorNotice error={error} />;
  if (fields.value === undefined || indexed.value === undefined) return <Loading />;
  const locations = [...indexed.value.keys(), ...geoJsonFields(fields.value)];
  if (locations.length === 0)
    return (
      <EmptyState icon="place" title="No location fields found">
        The map draws fields that have a geospatial index, or that hold GeoJSON such as{" "}
        <code>{'{type: "Point", coordinates: [11.58, 48.14]}'}</code>.
      </EmptyState>
    );
  return (
    <MapOfFields
      name={name}
      locations={locations}
      labels={labelsOf(fields.value)}
      indexed={indexed.value}
    />
  );
}

/** The fields that can name a place, the likeliest first. */
function labelsOf(fields: Fields): string[] {
  const texts = [...fields.keys()].filter(
    (path) => !path.includes("$") && fields.get(path)!.has("string"),
  );
  return [
    ...texts.filter((path) => /^(?:properties\.)?(?:name|title|label)$/i.test(path)),
    "_id",
    ...texts,
  ];
}

function MapOfFields(props: {
  name: CollectionName;
  locations: readonly string[];
  labels: readonly string[];
  indexed: ReadonlyMap<string, boolean>;
}): VNode {
  const { name, locations, labels, indexed } = props;
  const asked = useRoute().query;
  const { query } = useUrlQuery();
  const isWhole = useContext(ShownOptions)!.timeseries !== undefined;
  const field = asked.get("place") ?? nearOf(query?.filter)?.field ?? locations[0]!;
  const label = asked.get("label") ?? labels[0]!;
  const isPlane = indexed.get(field) === true;
  const load = useLoad(
    async (api, signal) =>
      query && loadPlaces(api, { name, query, field, label, isPlane, isWhole }, signal),
    [query, field, label],
  );
  const [opened, setOpened] = useState<Place>();
  return (
    <>
      <QueryBar {...name} action="Find" onRepeat={load.reload} />
      <div class="row map-choices">
        <span role="status" class="grow">
          {load.value && describe(load.value)}
        </span>
        <SelectField
          label="Location"
          options={[...new Set([...locations, field])]}
          value={field}
          onValue={(place) => changeQuery({ place })}
        />
        <SelectField
          label="Label"
          options={[...new Set([...labels, label])]}
          value={label}
          onValue={(chosen) => changeQuery({ label: chosen })}
        />
      </div>
      <Loaded load={load}>{(found) => found && <Places found={found} onOpen={setOpened} />}</Loaded>
      {opened && (
        <PlaceDialog
          name={name}
          place={opened}
          onChange={load.reload}
          onClose={() => setOpened(undefined)}
        />
      )}
    </>
  );
}

function PlaceDialog(props: {
  name: CollectionName;
  place: Place;
  onChange: () => void;
  onClose: () => void;
}): VNode {
  const options = useContext(ShownOptions)!;
  const identity = identityOf(options);
  const isReadOnly = useReadOnly(props.name);
  const context = {
    options,
    identity,
    isReadOnly,
    query: {},
    at: undefined,
    selected: [],
    onDone: props.onChange,
  };
  const row = { value: props.place.document, isCut: false };
  return <DocumentDialog {...props} {...context} task={{ type: "open", row }} />;
}

function describe({ places, unplacedCount, hasMore }: FoundPlaces): string {
  const count = places.length === 1 ? "1 place" : `${formatCount(places.length)} places`;
  const unplaced = formatDocuments(unplacedCount);
  const all = unplacedCount === 0 ? count : `${count}, and ${unplaced} without a valid location`;
  return hasMore ? `The first ${all}. Narrow the filter to see others.` : all;
}

function Places({ found, onOpen }: { found: FoundPlaces; onOpen: (place: Place) => void }): VNode {
  const { places, near, isPlane } = found;
  const [marked, setMarked] = useState<Place>();
  const shown = useShown(places);
  if (places.length === 0) return <EmptyState icon="place" title="No place matches the filter" />;
  return (
    <div class="map-result">
      <PlaceMap
        places={places}
        isPlane={isPlane}
        center={near?.center}
        marked={marked}
        onMark={setMarked}
        onOpen={onOpen}
      />
      <div class="map-list">
        <ol aria-label="Places">
          {shown.items.map((place, at) => (
            <li key={at}>
              <button
                type="button"
                data-marked={place === marked}
                onClick={() => onOpen(place)}
                onFocus={() => setMarked(place)}
                onPointerEnter={() => setMarked(place)}
              >
                <bdi>{place.name}</bdi>{" "}
                {near && place.distance !== undefined && (
                  <small>{formatDistance(place.distance, near.unitMeters)}</small>
                )}
              </button>
            </li>
          ))}
        </ol>
        <ShowMore shown={shown} />
      </div>
    </div>
  );
}
