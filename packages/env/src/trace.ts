/** The level of a log event, from the most severe to the most detailed. */
export type TraceLevel = "error" | "warn" | "info" | "debug" | "trace";

/** The fields of a log event: ids, numbers and short names, never user data. */
export type TraceFields = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * The logger that components report events to. Applications write the events to a log, and a
 * simulation includes them in its trace hash.
 */
export interface Trace {
  /** Returns whether events of `level` are recorded. Check it before you build expensive fields. */
  isEnabled(level: TraceLevel): boolean;
  /**
   * Records one event.
   *
   * @param component The package and part that reports the event, such as `wal.segment`.
   * @param message A fixed sentence without values. Put the values in `fields`.
   */
  event(level: TraceLevel, component: string, message: string, fields?: TraceFields): void;
}

/** A `Trace` that discards all events. */
export const noTrace: Trace = {
  isEnabled: () => false,
  event: () => undefined,
};
