import { type NodeLocation } from "@kvs/protocol";
import { serverError } from "../../base/server-error.ts";

const FIELDS = ["region", "zone", "preferredRegion"] as const;

/** The fields of a location that are set, and no others. The empty text counts as not set. */
export function locationOf(source: NodeLocation): NodeLocation {
  const { region, zone, preferredRegion } = source;
  return {
    ...(region ? { region } : {}),
    ...(zone ? { zone } : {}),
    ...(preferredRegion ? { preferredRegion } : {}),
  };
}

/** A member with this location in place of its own. */
export function withLocation<T extends NodeLocation>(member: T, location: NodeLocation): T {
  const { region: _region, zone: _zone, preferredRegion: _preferred, ...others } = member;
  return { ...others, ...location } as T;
}

export function isSameLocation(one: NodeLocation, other: NodeLocation): boolean {
  return FIELDS.every((field) => one[field] === other[field]);
}

/** Whether a text can name a region or a zone. Kubernetes allows the same characters in its labels for them. */
export function isLocationName(name: string): boolean {
  return /^[\w.-]{1,64}$/.test(name);
}

/** Gives the zone in which a node is now, as a name that `isLocationName` accepts; the empty text for none. */
export type CurrentZone = () => string;

/** A location whose zone may have become known, or may have changed, since the start. */
export function locationNow(atStart: NodeLocation, currentZone?: CurrentZone): NodeLocation {
  return currentZone === undefined ? atStart : checkLocation({ ...atStart, zone: currentZone() });
}

/** The location that a node's options give. @throws {KvsError} `SERVER_BAD_CLUSTER`. */
export function checkLocation(given: NodeLocation = {}): NodeLocation {
  const location = locationOf(given);
  for (const name of Object.values<string>({ ...location })) {
    if (isLocationName(name)) continue;
    const message = `invalid region or zone name "${name}": it must have 1 to 64 letters, digits, "_", "-" or "."`;
    throw serverError("SERVER_BAD_CLUSTER", message);
  }
  return location;
}

/**
 * Returns the region that most members prefer, and in a tie the first in alphabetical order. The leader's own setting
 * cannot decide, because two nodes that prefer each other's region would pass leadership back and forth.
 */
export function preferredRegionOf(members: readonly NodeLocation[]): string | undefined {
  const counts = new Map<string, number>();
  for (const { preferredRegion: region } of members) {
    if (region !== undefined) counts.set(region, (counts.get(region) ?? 0) + 1);
  }
  return [...counts].toSorted(([a, ofA], [b, ofB]) => ofB - ofA || (a < b ? -1 : 1))[0]?.[0];
}
