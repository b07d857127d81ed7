import { type TimeZones } from "@kvs/env";

/** More than the IANA database has names. `Intl` also takes offsets for names, which are many more. */
const ZONES_KEPT_MAX = 1024;

/**
 * The names that ICU accepts although the IANA database does not have them. Most are Java's
 * abbreviations, which rarely mean what a user expects: `BST` is Bangladesh, and `AST` is Alaska.
 */
const ICU_ONLY_NAME =
  /^(?:(?!CET|EET|EST|GMT|HST|MET|MST|PRC|ROC|ROK|UCT|UTC|WET)[A-Z]{3}|SystemV\/.*|US\/Pacific-New|Canada\/East-Saskatchewan)$/i;

/** The IANA time zones, with the rules of the ICU library in Node.js. */
export class NodeTimeZones implements TimeZones {
  readonly #formats = new Map<string, Intl.DateTimeFormat>();

  offsetSeconds(name: string, utcMs: number): number | undefined {
    const text = this.#formatOf(name)?.format(utcMs);
    if (text === undefined) return undefined;
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(text) ?? [];
    const offset = Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds);
    return sign === "+" ? offset : 0 - offset;
  }

  #formatOf(name: string): Intl.DateTimeFormat | undefined {
    const key = name.toLowerCase();
    let format = this.#formats.get(key);
    if (format !== undefined) return format;
    if (ICU_ONLY_NAME.test(name)) return undefined;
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
    if (this.#formats.size >= ZONES_KEPT_MAX) this.#formats.clear();
    this.#formats.set(key, format);
    return format;
  }
}
