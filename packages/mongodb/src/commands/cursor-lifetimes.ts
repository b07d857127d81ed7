/**
 * How long a cursor lives between its batches, by MongoDB's rules.
 *
 * 1. A cursor that was opened in a session, as those of drivers are, lives as long as that session. The session expires
 *    when no command has named it for 30 minutes. `refreshSessions` counts as such a command.
 * 2. Any other cursor expires after 10 idle minutes, unless it was opened with `noCursorTimeout`.
 * 3. Nothing expires while a batch is being made.
 *
 * A session is known here only while it has cursors, and only on their node.
 */
import { type Clock, FreshMap, type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import type { Command } from "../command.ts";
import { sessionOf } from "../sessions/numbering.ts";

export const SESSION_IDLE_MINUTES = 30;

export interface OpenCursor {
  readonly owner: string;
  /** Whether a batch is being made. */
  readonly isBusy: boolean;
  /** It calls `remove` before it returns. */
  end(): Promise<void>;
}

/** The cursors of a session, or one cursor without a session. */
interface Lifetime {
  readonly sessionKey: string | undefined;
  readonly idleMs: number;
  readonly cursors: Set<OpenCursor>;
  usedMs: number;
  timer?: Timer;
}

export class CursorLifetimes {
  expiredCount = 0;
  readonly #clock: Clock;
  readonly #cursorIdleMs: () => number;
  readonly #ofSessions = new FreshMap<string, Lifetime>();
  readonly #ofCursors = new FreshMap<OpenCursor, Lifetime>();

  /** @param cursorIdleMs The time of rule 2, for a cursor that is opened now. */
  constructor(clock: Clock, cursorIdleMs: () => number) {
    this.#clock = clock;
    this.#cursorIdleMs = cursorIdleMs;
  }

  /** Starts the time of a cursor that stays open after the first batch, which this command has read. */
  add(cursor: OpenCursor, command: Command, hasNoTimeout: boolean): void {
    const sessionKey = sessionKeyOf(command);
    if (sessionKey === undefined && hasNoTimeout) return;
    const known = sessionKey === undefined ? undefined : this.#ofSessions.get(sessionKey);
    const lifetime = known ?? this.#begin(sessionKey);
    lifetime.cursors.add(cursor);
    lifetime.usedMs = this.#clock.monotonicMs();
    this.#ofCursors.set(cursor, lifetime);
  }

  remove(cursor: OpenCursor): void {
    const lifetime = this.#ofCursors.get(cursor);
    if (lifetime === undefined) return;
    this.#ofCursors.delete(cursor);
    lifetime.cursors.delete(cursor);
    if (lifetime.cursors.size > 0) return;
    lifetime.timer?.cancel();
    if (lifetime.sessionKey !== undefined) this.#ofSessions.delete(lifetime.sessionKey);
  }

  /** The cursor has given a batch. */
  noteBatch(cursor: OpenCursor): void {
    this.#prolong(this.#ofCursors.get(cursor));
  }

  /** Prolongs the session that a command names. It costs nothing while no session has a cursor. */
  noteCommand(command: Command): void {
    const sessionKey = this.#ofSessions.size === 0 ? undefined : sessionKeyOf(command);
    if (sessionKey !== undefined) this.#prolong(this.#ofSessions.get(sessionKey));
  }

  /** @param session As `sessionOf` gives it. */
  refreshSession(session: Uint8Array): void {
    this.#prolong(this.#ofSessions.get(keyOf(session)));
  }

  /** Ends the cursors of a session. */
  async endSession(session: Uint8Array): Promise<void> {
    await endAll(this.#ofSessions.get(keyOf(session))?.cursors ?? []);
  }

  /** Ends the cursors of all sessions of an account. */
  async endSessionsOf(owner: string): Promise<void> {
    const inSessions = [...this.#ofSessions.values()].flatMap(({ cursors }) => Array.from(cursors));
    await endAll(inSessions.filter((cursor) => cursor.owner === owner));
  }

  #begin(sessionKey: string | undefined): Lifetime {
    const idleMs = sessionKey === undefined ? this.#cursorIdleMs() : SESSION_IDLE_MINUTES * 60_000;
    const lifetime: Lifetime = { sessionKey, idleMs, cursors: new Set(), usedMs: 0 };
    if (sessionKey !== undefined) this.#ofSessions.set(sessionKey, lifetime);
    this.#checkAfter(lifetime, idleMs);
    return lifetime;
  }

  /** A use only notes its time. The timer finds out about it, and is set again. */
  #prolong(lifetime: Lifetime | undefined): void {
    if (lifetime !== undefined) lifetime.usedMs = this.#clock.monotonicMs();
  }

  #checkAfter(lifetime: Lifetime, delayMs: number): void {
    lifetime.timer = scheduleUpkeep(this.#clock, Math.ceil(delayMs), () => {
      if ([...lifetime.cursors].some(({ isBusy }) => isBusy)) this.#prolong(lifetime);
      const leftMs = lifetime.usedMs + lifetime.idleMs - this.#clock.monotonicMs();
      if (leftMs > 0) return this.#checkAfter(lifetime, leftMs);
      this.expiredCount += lifetime.cursors.size;
      void endAll(lifetime.cursors);
    });
  }
}

function endAll(cursors: Iterable<OpenCursor>): Promise<unknown> {
  return Promise.all([...cursors].map((cursor) => cursor.end()));
}

/** An `lsid` that is malformed names no session. Only a command with a `txnNumber` is refused for it. */
function sessionKeyOf({ body, owner }: Command): string | undefined {
  try {
    const lsid = body.stored("lsid");
    return lsid && keyOf(sessionOf(lsid, owner));
  } catch (error) {
    if (!isKvsError(error)) throw error;
    return undefined;
  }
}

function keyOf(session: Uint8Array): string {
  return String.fromCodePoint(...session);
}
