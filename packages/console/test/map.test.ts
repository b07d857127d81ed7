import { geoArea } from "d3-geo";
import { expect, test } from "vitest";
import {
  geometryOf,
  locator,
  scaleBarOf,
  sheetFor,
  viewOfAll,
  withRoomForName,
} from "../src/pages/map/map-layout.ts";
import {
  type Position,
  formatDistance,
  geoJsonFields,
  nearOf,
  placesOf,
} from "../src/pages/map/places.ts";
import { fieldsOf } from "../src/values/completions.ts";
import { readObject, readValue } from "../src/values/read-value.ts";

const POINT = '{type: "Point", coordinates: [11.0, 48]}';
const SIZE: Position = [800, 500];
const positionsOf = (text: string): Position[] => readValue(text) as Position[];

test.each([
  [`{at: ${POINT}}`, "point 11,48"],
  ['{at: [Long("11"), Decimal128("48.5")]}', "point 11,48.5"],
  ["{at: {lng: 1, lat: 2}}", "point 1,2"],
  ["[{at: [1, 2]}, {}, {at: [[3, 4]]}]", "point 1,2; point 3,4"],
  ['{at: {type: "MultiLineString", coordinates: [[[0, 0], [1, 1]]]}}', "line 0,0,1,1"],
  [
    '{at: {type: "Polygon", coordinates: [[[0, 0], [1, 0], [1, 1], [0, 0]]]}}',
    "area 0,0,1,0,1,1,0,0",
  ],
  [`{at: {type: "GeometryCollection", geometries: [${POINT}]}}`, "point 11,48"],
  ['{at: {type: "Polygon", coordinates: [[]]}}', undefined],
  ['{at: {type: "Point", coordinates: ["11", "48"]}}', undefined],
  ["{at: [NaN, 1]}", undefined],
  ["null", undefined],
])("the locations in %s are %s", (stops, expected) => {
  const [place] = placesOf([readObject(`{_id: 1, stops: ${stops}}`)], "stops.at", "name");

  expect(place?.figures.map(({ type, paths }) => `${type} ${paths.join()}`).join("; ")).toBe(
    expected,
  );
});

test("GeoJSON is recognized without an index, and a pair is not", () => {
  expect(geoJsonFields(fieldsOf([readValue(`{size: [1, 2], home: {at: ${POINT}}}`)]))).toEqual([
    "home.at",
  ]);
});

test.each([
  [`{a: 1, at: {$near: {$geometry: ${POINT}}}}`, 850, "850 m"],
  [
    `{$and: [{at: {$near: {$minDistance: 1, $maxDistance: 9e9, $geometry: ${POINT}}}}]}`,
    54_240,
    "54.2 km",
  ],
  ["{at: {$nearSphere: [11, 48]}}", 0.01, "63.8 km"],
  ["{at: {$near: [11, 48]}}", 5, "5"],
])("under %s, the distance %d is shown as %s", (filter, distance, text) => {
  const near = nearOf(readObject(filter))!;

  expect(near).toMatchObject({ field: "at", center: [11, 48] });
  expect(formatDistance(distance, near.unitMeters)).toBe(text);
});

test.each([
  ["[[11, 48]]", false],
  ["[[0, 90], [0, -90], [170, 0]]", false],
  ["[[0, 0], [900, 5000]]", true],
])("the first view of %s has them all in the window", (text, isPlane) => {
  const positions = positionsOf(text);
  const sheet = sheetFor(positions, isPlane);

  const located = positions.map(locator(sheet, viewOfAll(sheet, positions, SIZE)));

  expect(located.filter(([x, y]) => x > 0 && x < 800 && y > 0 && y < 500)).toEqual(located);
});

test("places across the date line are neighbours, and the scale bar measures their distance", () => {
  const positions = positionsOf("[[179, 60], [-179, 60]]");
  const sheet = sheetFor(positions, false);
  const view = viewOfAll(sheet, positions, SIZE);

  const [west, east] = positions.map(locator(sheet, view));
  const { pixels, text } = scaleBarOf(sheet, view, SIZE);

  expect(text).toBe("10 km");
  expect((10 * (east![0] - west![0])) / pixels).toBeCloseTo(111.3, 1);
});

test("a ring encloses its smaller side in either direction", () => {
  const ring = positionsOf("[[0, 0], [1, 0], [1, 1], [0, 0]]");

  for (const path of [ring, ring.toReversed()])
    expect(
      geoArea(geometryOf({ type: "area", paths: [path] }, sheetFor(ring, false))),
    ).toBeLessThan(0.001);
});

test("a name is left out where it would cover a place or leave the window", () => {
  const dots = [10, 30, 790].map((x) => ({ x, y: 10, name: "Munich" }));

  expect(withRoomForName(dots, 800)).toEqual([dots[1]]);
});

test("a stored field named _distance is not taken for the distance of a query", () => {
  const [place] = placesOf([readObject(`{_id: 1, at: ${POINT}, _distance: 7}`)], "at", "name");

  expect(place!.distance).toBeUndefined();
});

test("a place is labeled by a nested field, or by its id if it lacks that field", () => {
  const documents = [
    `{_id: "a", at: ${POINT}, properties: {name: "Munich"}}`,
    `{_id: "b", at: ${POINT}}`,
  ];

  const places = placesOf(
    documents.map((text) => readObject(text)),
    "at",
    "properties.name",
  );

  expect(places.map(({ name }) => name)).toEqual(["Munich", "b"]);
});
