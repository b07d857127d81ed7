import { readCities } from "../servers/cities.ts";

/** A city with its coordinates as numbers, and two fields for indexes. */
export type Place = {
  readonly _id: string;
  readonly name: string;
  readonly country: string;
  readonly lat: number;
  readonly lng: number;
  /** Its position in the list: no two places have the same. */
  readonly number: number;
  /** One of {@link ZONES}. */
  readonly zone: number;
};

/** So 10,063 of the 171,075 cities are in one zone. */
export const ZONES = 17;

/** All cities; in a quick run one in a hundred. */
export function readPlaces(isQuick: boolean): Place[] {
  return readCities(isQuick ? 0.01 : 1).map((city, number) => ({
    ...city,
    lat: Number(city.lat),
    lng: Number(city.lng),
    number,
    zone: number % ZONES,
  }));
}

/** The place of any number: beyond the end of the list, a copy with an id of its own. */
export function placeAt(places: readonly Place[], number: number): Place {
  return { ...places[number % places.length]!, _id: `city:${number + 1}`, number };
}
