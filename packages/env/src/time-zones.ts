/** The rules of named time zones. They belong to the platform, and change with its version as laws do. */
export interface TimeZones {
  /**
   * How many seconds the clocks of the zone are ahead of UTC at a moment; `undefined` if there is no such zone.
   *
   * Cost: some microseconds; milliseconds for the first use of a zone.
   *
   * @param name As in the IANA database: `Europe/Berlin`.
   * @param utcMs Milliseconds since 1970, within the range of a `Date`.
   */
  offsetSeconds(name: string, utcMs: number): number | undefined;
}
