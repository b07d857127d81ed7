/**
 * The increasing part of the most recently generated id. Generators that share it produce ids in
 * one common order.
 */
export interface LastId {
  /** The id's time, in milliseconds since 1970. It never decreases. */
  timeMs: number;
  /** A counter that orders the ids generated within the same millisecond. */
  counter: number;
}

const LAST_ID = Symbol.for("kvsdb.lastId");

/**
 * Returns the `LastId` of this thread or web page. It is stored on the global object, because a
 * bundler may put several copies of this package into one program. For the same reason, its
 * properties must never be renamed or changed in meaning.
 */
export function sharedLastId(global: object): LastId {
  return ((global as { [LAST_ID]?: LastId })[LAST_ID] ??= { timeMs: 0, counter: 0 });
}
