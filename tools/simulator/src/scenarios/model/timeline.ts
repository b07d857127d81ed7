/**
 * The states that a subject has had, and what is known of their versions. Readers of the past, of feeds and of live queries
 * are judged by it.
 *
 * 1. A state is added before its write is sent, so no reader can see a state that the timeline lacks.
 * 2. The version of its commit lies in (after, by]. A transaction and a feed tell the version itself. A single write
 *    does not, so the next version that its writer learns is the bound.
 */
import type { Row, State } from "./state.ts";

export interface Moment {
  state: State;
  after: number;
  by: number;
  /** Whether it was reached by several commits, between which each document is as in the moment before or as in this one. */
  readonly isPartial: boolean;
}

/** Of a partial moment that changes more documents, the states in between are not listed. */
const MIXED_DOCUMENTS_MAX = 6;

export class Timeline {
  readonly moments: Moment[];
  /** The newest version that the subject's writers have learned. */
  latest = 0;

  constructor(state: State) {
    this.moments = [{ state, after: -1, by: 0, isPartial: false }];
  }

  get state(): State {
    return this.moments.at(-1)!.state;
  }

  add(state: State, isPartial = false): Moment {
    const moment = { state, after: this.latest, by: Infinity, isPartial };
    this.moments.push(moment);
    return moment;
  }

  /** Notes a version that was committed after all moments. */
  stamp(version: number): void {
    this.latest = Math.max(this.latest, version);
    for (let at = this.moments.length - 1; this.moments[at]!.by === Infinity; at--)
      this.moments[at]!.by = version;
  }

  /** Notes the version of a moment's own commit. */
  pin(moment: Moment, version: number): void {
    const place = this.moments.lastIndexOf(moment);
    for (const [at, each] of this.moments.entries()) {
      if (at <= place) each.by = Math.min(each.by, at === place ? version : version - 1);
      if (at >= place) each.after = Math.max(each.after, at === place ? version - 1 : version);
    }
    this.latest = Math.max(this.latest, version);
  }

  /** The states that a reader may see at a version; `undefined` if they are too many. */
  statesAt(version: number): State[] | undefined {
    const first = this.moments.findLastIndex(({ by }) => by <= version);
    const states = [this.moments[first]!.state];
    for (const { state, after, isPartial } of this.moments.slice(first + 1)) {
      if (after >= version) break;
      const between = isPartial ? mixesOf(states.at(-1)!, state) : [];
      if (between === undefined) return undefined;
      states.push(...between, state);
    }
    return states;
  }
}

/** The ids of the documents that were written between two states. */
export function changedIds(before: State, after: State): string[] {
  return changedNames(before.rows, after.rows);
}

/** Whether a document or a key differs between two states. Deleting a missing key, or undoing an insert, changes neither. */
export function hasChanged(before: State, after: State): boolean {
  return changedIds(before, after).length + changedNames(before.keys, after.keys).length > 0;
}

function changedNames<T>(before: ReadonlyMap<string, T>, after: ReadonlyMap<string, T>): string[] {
  const names = new Set([...before.keys(), ...after.keys()]);
  return [...names].filter((name) => before.get(name) !== after.get(name));
}

/** The state in which only some of the documents have been written. */
export function mixOf(before: State, after: State, ids: readonly string[]): State {
  const rows = new Map<string, Row>(before.rows);
  for (const id of ids) {
    const row = after.rows.get(id);
    if (row === undefined) rows.delete(id);
    else rows.set(id, row);
  }
  return { ...before, rows, inserted: Math.max(before.inserted, after.inserted) };
}

function mixesOf(before: State, after: State): State[] | undefined {
  const ids = changedIds(before, after);
  if (ids.length > MIXED_DOCUMENTS_MAX) return undefined;
  return Array.from({ length: 2 ** ids.length }, (_, bits) =>
    mixOf(
      before,
      after,
      ids.filter((_id, at) => ((bits >> at) & 1) === 1),
    ),
  );
}
