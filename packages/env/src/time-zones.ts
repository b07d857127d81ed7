/**
 * The rules of named time zones. They come from the platform, and change with its version as laws
 * change.
 */
export interface TimeZones {
  /**
   * Returns the zone's offset from UTC at a given time, in seconds (positive if it is ahead of
   * UTC), or `undefined` if the zone does not exist.
   *
   * Cost: up to a few microseconds, or milliseconds for the first use of a zone.
   *
   * @param name A name from the IANA database, such as `Europe/Berlin`.
   * @param utcMs Milliseconds since 1970, within the range of a `Date`.
   */
  offsetSeconds(name: string, utcMs: number): number | undefined;
}
