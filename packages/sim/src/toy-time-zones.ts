import { type TimeZones } from "@kvs/env";

const DAY_MS = 86_400_000;

/**
 * Zones that no platform's version changes. `Toy/Fixed` is 5:45 ahead of UTC. `Toy/Seasons` is one hour ahead, and two
 * in every second period of 100 days since 1970.
 */
export const toyTimeZones: TimeZones = {
  offsetSeconds(name, utcMs) {
    if (name === "Toy/Fixed") return 20_700;
    if (name !== "Toy/Seasons") return undefined;
    return Math.floor(utcMs / (100 * DAY_MS)) % 2 === 0 ? 3600 : 7200;
  },
};
