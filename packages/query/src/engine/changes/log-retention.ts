/**
 * Turns the change log on and off, and removes what is older than its retention.
 *
 * 1. A token is valid while its head exists. A head is removed only when the next one has expired, too: so the token of
 *    a reader that is up to date stays valid however long nothing is written.
 * 2. Heads go before parts, and the oldest first. So all that follows a head is there.
 * 3. Removing takes only deletes, which a full disk accepts.
 * 4. A store that is only read keeps its log as it is, however old that is.
 */
import { encodeDocument } from "@kvs/codec";
import { KvsError, Mutex, isKvsError } from "@kvs/env";
import {
  type ChangeLogStatus,
  type ChangeRetention,
  type NumberedWrite,
  checkedRetention,
  protocolError,
} from "@kvs/protocol/internal";
import { type Entry, type Mutation, UNORDERED, timestampToMs } from "@kvs/txn/internal";
import { BackgroundTask } from "../../rows/background-task.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { SPACE_CHANGES, rowRange } from "../../rows/rows.ts";
import { type ChangeLog } from "./change-log.ts";
import {
  type LogState,
  RETENTION_KEY,
  type Rows,
  firstRow,
  headsFrom,
  offsetKey,
  offsetOf,
  readHead,
  readRetention,
  readState,
  rowsIn,
} from "../../rows/change-log-rows.ts";

/** What one step removes. */
const SLICE_ROWS = 1000;
const SLICE_BYTES: number = 4 << 20;
/** The longest pause between two steps. */
const PAUSE_MS_MAX = 60_000;
/** In the mode `auto` the log turns off after twice its age without a reader, and no sooner than this. */
const UNUSED_MS_MIN = 600_000;
/** For a reader that is only expected, the log stays on for so long, and for so many bytes. */
const EXPECTED_MS = 600_000;
const EXPECTED_BYTES: number = 32 << 20;

export class LogRetention {
  readonly #rows: RowStore;
  readonly #log: ChangeLog;
  readonly #isStoreReadOnly: boolean;
  readonly #task: BackgroundTask;
  readonly #switching = new Mutex();
  #usedMs = 0;
  /** The time, and the end of the log, up to which a reader is expected. */
  #expected = { untilMs: 0, end: 0 };
  /** The end of the log at the last step. */
  #seenEnd = 0;
  /** No head lies before it. Starting at 0 each time would pass all that was removed. */
  #first = 0;

  constructor(rows: RowStore, log: ChangeLog, isStoreReadOnly: boolean) {
    this.#rows = rows;
    this.#log = log;
    this.#isStoreReadOnly = isStoreReadOnly;
    this.#task = new BackgroundTask(rows.clock, () => this.#step());
    log.onChange = () => {
      const grownMax = Math.min(log.maxBytes / 16, EXPECTED_BYTES / 2);
      if (!log.isOn || log.end - this.#seenEnd > grownMax) this.#task.wake();
    };
  }

  async start(): Promise<void> {
    const rows = this.#rows;
    if ((await firstRow(rows, rowRange(SPACE_CHANGES, undefined, undefined))) === undefined) return;
    await this.#log.load(rows);
    this.#log.maxBytes = (await readRetention(rows)).maxBytes;
    this.#task.wake();
  }

  stop(): Promise<void> {
    return this.#task.stop();
  }

  /** Notes a reader. The first is stored at once: its program may not run for long. */
  noteUse(): void {
    const isFirst = this.#usedMs === 0;
    this.#usedMs = Math.floor(this.#rows.nowMs());
    if (isFirst && this.#log.isOn) this.#task.wake();
  }

  /** For a reader. @throws {KvsError} `CHANGES_OFF`. */
  async turnOn(): Promise<void> {
    if ((await readRetention(this.#rows)).mode === "off") {
      const message =
        "the change log is turned off; an administrator can turn it on with setChangeRetention";
      throw protocolError("CHANGES_OFF", message);
    }
    if (this.#isStoreReadOnly && (await readState(this.#rows)) !== undefined) return;
    this.noteUse();
    await this.#switch(true);
    this.#task.wake();
  }

  /** As `LocalReplica.expectWatch`. */
  async expectReader(): Promise<void> {
    const [rows, log] = [this.#rows, this.#log];
    if ((await readRetention(rows)).mode !== "auto") return;
    this.#expected = { untilMs: rows.nowMs() + EXPECTED_MS, end: log.end + EXPECTED_BYTES };
    if ((await readState(rows)) !== undefined) return;
    await this.#switch(true);
    this.#task.wake();
  }

  get #expectsReader(): boolean {
    return this.#rows.nowMs() < this.#expected.untilMs && this.#log.end < this.#expected.end;
  }

  async set(given: ChangeRetention, number: NumberedWrite | undefined): Promise<boolean> {
    const merge = async (): Promise<Mutation[]> => {
      const current = await readRetention({ read: (key) => this.#rows.readForWrite(key) });
      const retention = checkedRetention(given, current);
      return [{ type: "put", key: RETENTION_KEY, value: encodeDocument(retention) }];
    };
    await this.#rows.write([RETENTION_KEY], merge, number);
    try {
      await this.#switch(false);
    } catch (cause) {
      if (!isKvsError(cause)) throw cause;
      const message =
        "the retention setting was saved, but the change log could not be turned on or off yet; " +
        "the setting will be applied later";
      throw new KvsError(cause.code, message, { outcome: "applied", cause });
    } finally {
      this.#task.wake();
    }
    return true;
  }

  async status(): Promise<ChangeLogStatus> {
    const rows = this.#rows;
    const first = await firstRow(rows, headsFrom(this.#first));
    const last = await firstRow(rows, { ...headsFrom(this.#first), reverse: true });
    const bytes =
      first && last ? offsetOf(last.key) + readHead(last).bytes - offsetOf(first.key) : 0;
    return { ...(await readRetention(rows)), isOn: (await readState(rows)) !== undefined, bytes };
  }

  /** Makes the log be on or off as its retention says. */
  #switch(isAsked: boolean): Promise<void> {
    return this.#switching.run(async () => {
      const [rows, log] = [this.#rows, this.#log];
      const { mode, maxAgeMs, maxBytes } = await readRetention(rows);
      const state = await readState(rows);
      const usedMs = Math.max(state?.usedMs ?? 0, this.#usedMs);
      const isUsed = rows.nowMs() - usedMs < Math.max(2 * maxAgeMs, UNUSED_MS_MIN);
      const isWanted = isAsked || (state !== undefined && (isUsed || this.#expectsReader));
      log.maxBytes = maxBytes;
      if (mode === "off" || (mode === "auto" && !isWanted)) {
        if (log.isOn) await log.turnOff();
      } else if (await this.#isDue(state, maxAgeMs / 4)) await log.turnOn(usedMs);
    });
  }

  /** Whether the state is to be written, with a head. By rule 1 the last changes would stay for ever without one. */
  async #isDue(state: LogState | undefined, periodMs: number): Promise<boolean> {
    if (state === undefined || this.#usedMs - state.usedMs > periodMs) return true;
    const last = await firstRow(this.#rows, { ...headsFrom(0), reverse: true });
    if (last === undefined || readHead(last).count === 0) return false;
    return this.#rows.nowMs() - timestampToMs(last.version) > periodMs;
  }

  async #step(): Promise<number | undefined> {
    const rows = this.#rows;
    const end = (this.#seenEnd = this.#log.end); // before the view: the log may be turned on meanwhile
    const view = rows.view();
    const { keys, first, isAll } = await this.#findOld(view, end).finally(() => view.close());
    const removals = keys.map((key): Mutation => ({ type: "delete", key }));
    if (keys.length > 0) await rows.write([], () => removals, undefined, UNORDERED);
    this.#first = first;
    if (!isAll) return 0;
    await this.#switch(false);
    const { maxAgeMs } = await readRetention(rows);
    return this.#log.isOn ? Math.min(maxAgeMs / 4, PAUSE_MS_MAX) : undefined;
  }

  /** A slice of the rows to remove, and an offset before which no head is left then. */
  async #findOld(view: Rows, end: number): Promise<OldRows> {
    const { maxAgeMs, maxBytes } = await readRetention(view);
    const start = (await readState(view))?.start ?? end;
    const oldestMs = this.#rows.nowMs() - maxAgeMs;
    const keys: Uint8Array[] = [];
    let [first, bytes] = [this.#first, 0];
    const isFull = ({ value }: Entry): boolean =>
      (bytes += value.length) > SLICE_BYTES || keys.length === SLICE_ROWS;
    let kept: Uint8Array | undefined;
    for await (const row of rowsIn(view, headsFrom(first))) {
      const offset = offsetOf(row.key);
      if (offset < start) keys.push(row.key);
      else if (kept === undefined) kept = row.key;
      else if (timestampToMs(row.version) > oldestMs && end - offset <= maxBytes) break;
      else {
        keys.push(kept);
        kept = row.key;
      }
      first = offset;
      if (keys.length > 0 && isFull(row)) return { keys, first, isAll: false };
    }
    const parts = { gte: offsetKey(0, 0), lt: offsetKey(Math.max(start, first), 0) };
    for await (const row of rowsIn(view, parts)) {
      keys.push(row.key);
      if (isFull(row)) return { keys, first, isAll: false };
    }
    return { keys, first, isAll: true };
  }
}

interface OldRows {
  readonly keys: readonly Uint8Array[];
  readonly first: number;
  readonly isAll: boolean;
}
