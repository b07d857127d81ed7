import { type TimeZones } from "@kvs/env";

/** More than the IANA database has names. `Intl` also takes offsets for names, which are many more. */
const ZONES_KEPT_MAX = 1024;

/**
 * The names that ICU accepts although the IANA database does not have them. Most are Java's
 * abbreviations, which rarely mean what a user expects: `BST` is Bangladesh, and `AST` is Alaska.
 */
const ICU_ONLY_NAME =
  /^(?:(?!CET|EET|EST|GMT|HST|MET|MST|PRC|ROC|ROK|UCT|UTC|WET)[A-Z]{3}|SystemV\/.*|US\/Pacific-New|Canada\/East-Saskatchewan)$/i;

const DAY_MS = 86_400_000;
/** The last day that a `Date` can hold has only its midnight. */
const LAST_DAY = 100_000_000;
/** The cached midnights of all zones together: 180 years of one zone, in about 2 MB. */
const MIDNIGHTS_MAX: number = 1 << 16;

interface Zone {
  readonly format: Intl.DateTimeFormat;
  /** The offset at the start of a day in UTC, by the number of days since 1970. */
  readonly midnights: Map<number, number>;
}

/**
 * The IANA time zones, with the rules of the ICU library in Node.js.
 *
 * `Intl` takes microseconds for an offset, and does not tell when the offset changes. But no zone
 * changes it twice within a day: the closest two changes in the database are four days apart
 * (Freetown, 1939). So an offset that holds at both ends of a day holds throughout, and only the
 * times on a day with a change are looked up one by one.
 */
export class NodeTimeZones implements TimeZones {
  readonly #zones = new Map<string, Zone>();
  /** Spares most calls the conversion of the name to lower case. */
  #latest: { readonly name: string; readonly zone: Zone | undefined } | undefined;
  #midnightCount = 0;

  offsetSeconds(name: string, utcMs: number): number | undefined {
    if (this.#latest?.name !== name) this.#latest = { name, zone: this.#zoneOf(name) };
    const { zone } = this.#latest;
    if (zone === undefined) return undefined;
    const day = Math.floor(utcMs / DAY_MS);
    const offset = this.#offsetAtMidnight(zone, day);
    const isConstant = day === LAST_DAY || offset === this.#offsetAtMidnight(zone, day + 1);
    return isConstant ? offset : lookUpOffset(zone.format, utcMs);
  }

  #offsetAtMidnight({ format, midnights }: Zone, day: number): number {
    let offset = midnights.get(day);
    if (offset !== undefined) return offset;
    if (++this.#midnightCount > MIDNIGHTS_MAX) {
      for (const zone of this.#zones.values()) zone.midnights.clear();
      this.#midnightCount = 1;
    }
    offset = lookUpOffset(format, day * DAY_MS);
    midnights.set(day, offset);
    return offset;
  }

  #zoneOf(name: string): Zone | undefined {
    const key = name.toLowerCase();
    const known = this.#zones.get(key);
    if (known !== undefined) return known;
    if (ICU_ONLY_NAME.test(name)) return undefined;
    let format: Intl.DateTimeFormat;
    try {
      format = new Intl.DateTimeFormat("en-US", {
        timeZone: name,
        timeZoneName: "longOffset",
        hour: "numeric",
      });
    } catch (error) {
      if (error instanceof RangeError) return undefined;
      throw error;
    }
    if (this.#zones.size >= ZONES_KEPT_MAX) this.#zones.clear();
    const zone = { format, midnights: new Map<number, number>() };
    this.#zones.set(key, zone);
    return zone;
  }
}

function lookUpOffset(format: Intl.DateTimeFormat, utcMs: number): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] =
    /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(format.format(utcMs)) ?? [];
  const offset = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
  return sign === "+" ? offset : 0 - offset;
}
