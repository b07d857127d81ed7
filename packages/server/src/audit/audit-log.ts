/**
 * A node's audit log: the records that wait to be written, and what requests do while they cannot be.
 *
 *   writing ──(a write fails, or takes 2 s)──▶ failing ──(the same write succeeds)──▶ writing
 *
 * 1. Records are written in the order in which they were added. A record that repeats one of its connection's `Trail` is
 *    counted in that one's line, as long as the line has not been written.
 * 2. The queue is bounded. With `onFailure: "wait"` no audited request begins while the log fails or the records of
 *    such requests fill half of the queue. They are never dropped: the server bounds their number.
 * 3. Any other record that finds the queue full is lost, and counted by a record in its place. It keeps no request
 *    waiting, since a caller without rights can cause any number of them.
 * 4. The record of a stop is a batch of its own, and the last of its file.
 *
 * Records go to files of each node, not into the batch of their write. Reads, refusals and logins have no batch, and must also
 * be recorded on followers and without a leader. So a write that was committed but not answered can lack its record after a
 * crash, and the next start records that there was a crash.
 */
import { isoOf } from "@kvs/codec/internal";
import {
  type Environment,
  ManyFields,
  type Timer,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { KnownOptions, type Principal, protocolError } from "@kvs/protocol/internal";
import { type AuditEvent, type AuditSink } from "../base/audit-sink.ts";
import { type CheckStatus } from "../base/check-status.ts";
import { type Metrics } from "../base/metrics.ts";
import { auditError } from "./audit-error.ts";
import { BATCH_BYTES_MAX, member, quote, scalar } from "./audit-format.ts";
import {
  type AuditRule,
  RULES_CHARACTERS_MAX,
  isAskedFor,
  parseAuditRules,
} from "./audit-rules.ts";
import {
  type AuditFileOptions,
  AuditWriter,
  type Expired,
  type LastRun,
  type Unchained,
} from "./audit-writer.ts";
import { type AuditData } from "./request-members.ts";
import { searchAudit } from "./search-audit.ts";

export interface AuditOptions extends AuditFileOptions {
  /** What is recorded, such as `login,admin,write@shop`. Default: `login,admin,denied`. */
  readonly rules?: string | undefined;
  /** What records hold of users' data: nothing, keys and ids, or also filters and values. Default: `none`. */
  readonly data?: AuditData | undefined;
  /** When a record is durable: before the response to its request, or up to 200 ms later. Default: `answer`. */
  readonly sync?: "periodic" | "answer" | undefined;
  /** What audited requests do while the log cannot be written. Default: `wait`. */
  readonly onFailure?: "wait" | "continue" | undefined;
}

/**
 * The lines in which the next record of one connection may be counted, by their members: its last line, or its last lines
 * whose order says nothing. An insert and a delete of unnamed documents are such lines; a drop between them is not.
 */
export type Trail = Map<string, QueuedRecord>;

/** How a record is added. */
export interface Adding {
  /** Whether it is that of a request which began while the log was not blocked. */
  readonly hasBegun: boolean;
  /** Whether it keeps its place among the other records of its connection. */
  readonly isOrdered: boolean;
}

/** A line that waits to be written: one record, or a run of equal ones. */
export interface QueuedRecord extends Adding {
  readonly members: string;
  readonly timeMs: number;
  untilMs: number;
  count: number;
  /** Whether it may still grow. */
  isOpen: boolean;
  /** Made when the first answer waits for it. */
  written: PromiseWithResolvers<void> | undefined;
}

const DEFAULT_AUDIT_RULES = "login,admin,denied";
/** A durable write beside those of the database costs little at this pace. */
const WRITE_DELAY_MS = 200;
/** About 25,000 lines. */
const QUEUE_BYTES_MAX: number = 8 << 20;
/** A write that takes longer counts as failing. Clients consider a silent server dead after 5 s. */
const HANG_MS = 2000;
const RETRY_MS = 500;
const UPKEEP_MS = 60_000;
/** How long a stop waits for the last records. */
const CLOSE_MS = 5000;
/** Health warns of lost records for so long, so that a monitor that asks seldom sees it. */
const LOSS_SHOWN_MS = 600_000;
const DETAILS_MAX = 12;
/** Kinds of requests that one connection may mix without a line for each. */
const TRAIL_LINES_MAX = 16;
const EVENT: Adding = { hasBegun: false, isOrdered: true };
/** The length of `count` and `until`. */
const RUN_BYTES = 64;
const LOST = ',"category":"server","action":"lost"';

const AUDIT_OPTIONS: KnownOptions<AuditOptions> = new KnownOptions("audit", {
  directory: true,
  key: true,
  fileBytes: true,
  fileMs: true,
  keepMs: true,
  keepBytes: true,
  rules: true,
  data: true,
  sync: true,
  onFailure: true,
});

export class AuditLog extends ManyFields implements AuditSink {
  readonly rules: readonly AuditRule[];
  readonly data: AuditData;
  /** Whether answers wait for their records. */
  readonly isSynchronous: boolean;
  readonly #environment: Environment;
  readonly #options: AuditOptions;
  readonly #waits: boolean;
  readonly #writer: AuditWriter;
  readonly #events: Trail = new Map();
  /** The last record of a loss. */
  #loss: QueuedRecord | undefined;
  /** Its first records may be on their way to the disk. */
  readonly #queue: QueuedRecord[] = [];
  #queueBytes = 0;
  /** Those of the lines with `hasBegun`. */
  #begunBytes = 0;
  /** The work on the files that is under way. */
  #working: Promise<void> | undefined;
  #writeTimer: Timer | undefined;
  #upkeepTimer: Timer | undefined;
  #isWriteDue = false;
  #isUpkeepDue = false;
  #isFailing = false;
  #state: "open" | "closing" | "closed" = "open";
  #recordCount = 0;
  #lostCount = 0;
  #failureCount = 0;
  #lostMs = -Infinity;

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(environment: Environment, given: AuditOptions, nodeId: string) {
    super();
    const options = AUDIT_OPTIONS.read(given);
    this.#environment = environment;
    this.#options = options;
    this.rules = parseAuditRules(options.rules ?? DEFAULT_AUDIT_RULES);
    this.data = oneOf("data", options.data, ["none", "keys", "values"]);
    this.isSynchronous = oneOf("sync", options.sync, ["answer", "periodic"]) === "answer";
    this.#waits = oneOf("onFailure", options.onFailure, ["wait", "continue"]) === "wait";
    this.#writer = new AuditWriter(environment, options, nodeId);
  }

  /**
   * Continues the chain with the record of a start.
   *
   * @throws {KvsError} `AUDIT_UNAVAILABLE`: a server does not start without its log.
   */
  async open(): Promise<void> {
    try {
      const lastRun = await this.#writer.recover();
      await this.#writer.append([this.#now(this.#startMembers(lastRun))]);
    } catch (error) {
      this.#state = "closed";
      await this.#writer.close();
      throw isKvsError(error) ? notOpened(this.#options.directory, error) : error;
    }
    this.#isUpkeepDue = true;
    this.#work();
    this.#scheduleUpkeep();
  }

  /** The records that are written and match, the newest first. @throws {KvsError} as `searchAudit`. */
  search(request: Parameters<typeof searchAudit>[2]): ReturnType<typeof searchAudit> {
    return searchAudit(this.#environment.disk, this.#options.directory, request);
  }

  /** Whether audited requests have to wait before they begin. */
  get isBlocked(): boolean {
    return this.#waits && (this.#isFailing || this.#begunBytes > QUEUE_BYTES_MAX / 2);
  }

  get isClosed(): boolean {
    return this.#state !== "open";
  }

  get lostCount(): number {
    return this.#lostCount;
  }

  get status(): CheckStatus {
    if (this.#isFailing) return this.#waits ? "fail" : "warn";
    return this.#environment.clock.monotonicMs() < this.#lostMs + LOSS_SHOWN_MS ? "warn" : "ok";
  }

  note(event: AuditEvent): void {
    this.#addEvent(event);
  }

  async noteAndWait(event: AuditEvent): Promise<void> {
    const line = this.#addEvent(event);
    if (line !== undefined) await this.whenWritten(line);
  }

  /** @returns `undefined` if no rule asks for the event, or if its record is lost. */
  #addEvent(event: AuditEvent): QueuedRecord | undefined {
    const { category, action, principal, outcome, details = {} } = event;
    const { database } = details;
    const target = {
      user: principal.name,
      database: typeof database === "string" ? database : undefined,
      collection: undefined,
    };
    const isDenied = outcome === "FORBIDDEN" && isAskedFor(this.rules, "denied", target);
    if (!isDenied && !isAskedFor(this.rules, category, target)) return undefined;
    const facts = Object.entries(details)
      .filter(([name]) => name !== "database")
      .slice(0, DETAILS_MAX)
      .map(([name, value]) => `${quote(name, 32)}:${scalar(value)}`);
    const members =
      `,"category":"${category}"${member("action", action)}${member("outcome", outcome)}` +
      principalMembers(principal) +
      member("database", target.database) +
      (facts.length === 0 ? "" : `,"details":{${facts.join(",")}}`);
    return this.add(this.#events, members, EVENT);
  }

  /**
   * Queues a record.
   *
   * @param members From `category` on, each with a comma before it.
   * @returns Its line; `undefined` if it is lost.
   */
  add(trail: Trail, members: string, adding: Adding): QueuedRecord | undefined {
    const { hasBegun, isOrdered } = adding;
    const timeMs = this.#environment.clock.wallMs();
    const equal = trail.get(members);
    this.#recordCount++;
    if (equal?.isOpen === true) {
      equal.count++;
      equal.untilMs = timeMs;
      return equal;
    }
    const [first] = trail.values();
    if (isOrdered || first?.isOrdered === true || trail.size >= TRAIL_LINES_MAX) trail.clear();
    const hasRoom = this.#queueBytes < QUEUE_BYTES_MAX || (hasBegun && this.#waits);
    if (!hasRoom || this.#state !== "open") {
      this.#lose(timeMs);
      return undefined;
    }
    const line = this.#enqueue(members, adding, timeMs);
    trail.set(members, line);
    return line;
  }

  /**
   * Resolves when a line that was added in this turn is durable; `undefined` if answers do not wait for it.
   *
   * @throws {KvsError} `AUDIT_UNAVAILABLE` if the server stops first.
   */
  whenWritten(line: QueuedRecord | undefined): Promise<void> | undefined {
    if (!this.isSynchronous) return undefined;
    if (!this.#waits && (line === undefined || this.#isFailing)) return undefined;
    if (line === undefined) return Promise.reject(unrecorded());
    this.#writeSoon();
    line.written ??= Promise.withResolvers();
    return line.written.promise;
  }

  addMetrics(metrics: Metrics): void {
    metrics.total("kvs_audit_records_total", () => this.#recordCount);
    metrics.total("kvs_audit_lost_records_total", () => this.#lostCount);
    metrics.total("kvs_audit_write_failures_total", () => this.#failureCount);
    metrics.gauge("kvs_audit_queue_bytes", () => this.#queueBytes);
    metrics.gauge("kvs_audit_failing", () => Number(this.#isFailing));
  }

  /** Writes what is queued and the record of the stop. Gives up after five seconds, and logs what is lost. */
  async close(): Promise<void> {
    if (this.#state !== "open") return;
    const { clock, trace } = this.#environment;
    this.#state = "closing";
    this.#upkeepTimer?.cancel();
    this.#writeTimer?.cancel();
    const late = Promise.withResolvers<void>();
    const timer = clock.schedule(CLOSE_MS, late.resolve);
    await Promise.race([this.#finish(), late.promise]);
    timer.cancel();
    this.#state = "closed";
    let records = 0;
    for (const line of this.#queue) {
      records += line.count;
      if (this.#waits) line.written?.reject(unrecorded());
      else line.written?.resolve();
    }
    if (records === 0) return;
    trace.event("error", "server.audit", "the last records could not be written to the audit log", {
      records,
    });
  }

  async #finish(): Promise<void> {
    this.#isWriteDue = true;
    this.#work();
    while (this.#working !== undefined) await this.#working;
    await this.#append([this.#now(',"category":"server","action":"stop"')]);
    await this.#writer.close();
  }

  #enqueue(members: string, { hasBegun, isOrdered }: Adding, timeMs: number): QueuedRecord {
    const line = {
      members,
      hasBegun,
      isOrdered,
      timeMs,
      untilMs: timeMs,
      count: 1,
      isOpen: true,
      written: undefined,
    };
    this.#queue.push(line);
    this.#queueBytes += this.#bytesOf(line);
    if (hasBegun) this.#begunBytes += this.#bytesOf(line);
    if (this.#queueBytes >= BATCH_BYTES_MAX) this.#writeSoon();
    this.#writeTimer ??= this.#environment.clock.schedule(WRITE_DELAY_MS, () => {
      this.#writeTimer = undefined;
      this.#writeSoon();
    });
    return line;
  }

  #lose(timeMs: number): void {
    this.#lostCount++;
    this.#lostMs = this.#environment.clock.monotonicMs();
    const last = this.#loss;
    if (last?.isOpen === true) {
      last.count++;
      last.untilMs = timeMs;
      return;
    }
    if (this.#state !== "open") return;
    this.#environment.trace.event("error", "server.audit", "audit records are being dropped");
    this.#loss = this.#enqueue(LOST, EVENT, timeMs);
  }

  #bytesOf({ members }: QueuedRecord): number {
    return members.length + RUN_BYTES + this.#writer.overheadBytes;
  }

  #writeSoon(): void {
    if (this.#isWriteDue) return;
    this.#isWriteDue = true;
    this.#environment.clock.defer(() => this.#work());
  }

  #scheduleUpkeep(): void {
    this.#upkeepTimer = scheduleUpkeep(this.#environment.clock, UPKEEP_MS, () => {
      this.#isUpkeepDue = true;
      this.#work();
      this.#scheduleUpkeep();
    });
  }

  #work(): void {
    if (this.#working !== undefined || this.#state === "closed") return;
    if (!this.#isWriteDue && !this.#isUpkeepDue) return;
    const step = this.#isUpkeepDue ? this.#upkeep() : this.#writeBatch();
    this.#working = step.then(() => {
      this.#working = undefined;
      this.#isUpkeepDue ||= this.#writer.isUpkeepDue && this.#state === "open";
      this.#work();
    });
  }

  async #writeBatch(): Promise<void> {
    const lines: QueuedRecord[] = [];
    let bytes = 0;
    for (const line of this.#queue) {
      if (bytes + this.#bytesOf(line) > BATCH_BYTES_MAX) break;
      bytes += this.#bytesOf(line);
      line.isOpen = false;
      lines.push(line);
    }
    this.#isWriteDue = lines.length < this.#queue.length;
    if (lines.length === 0 || !(await this.#append(lines.map(unchained)))) return;
    this.#queue.splice(0, lines.length);
    this.#queueBytes -= bytes;
    for (const line of lines) {
      if (line.hasBegun) this.#begunBytes -= this.#bytesOf(line);
      line.written?.resolve();
    }
  }

  /** Rotation by age and retention. What fails is tried again at the next upkeep. */
  async #upkeep(): Promise<void> {
    this.#isUpkeepDue = false;
    try {
      const expired = await this.#watched(this.#writer.upkeep());
      if (expired !== undefined && (await this.#append([this.#now(expiryMembers(expired))]))) {
        await this.#watched(this.#writer.remove(expired));
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const message = "could not start a new audit log file or remove an old one";
      this.#environment.trace.event("warn", "server.audit", message, { error: error.message });
    }
    if (this.#queue.length === 0) this.#recover(); // no write would end a failure that was only a slow call
  }

  /** Tries until the records are durable, or the log is closed. */
  async #append(records: readonly Unchained[]): Promise<boolean> {
    while (this.#state !== "closed") {
      try {
        await this.#watched(this.#writer.append(records));
        this.#recover();
        return true;
      } catch (error) {
        if (!isKvsError(error)) throw error;
        this.#failureCount++;
        this.#fail(error.message);
        await new Promise<void>((resolve) => this.#environment.clock.schedule(RETRY_MS, resolve));
      }
    }
    return false;
  }

  #watched<T>(call: Promise<T>): Promise<T> {
    const hangs = (): void => this.#fail(`the disk has not responded for ${HANG_MS} ms`);
    const timer = scheduleUpkeep(this.#environment.clock, HANG_MS, hangs);
    return call.finally(() => timer.cancel());
  }

  #fail(error: string): void {
    if (this.#isFailing) return;
    this.#isFailing = true;
    const message = this.#waits
      ? "the audit log cannot be written; audited requests will wait until it can"
      : "the audit log cannot be written; requests are still being served";
    this.#environment.trace.event("error", "server.audit", message, { error });
    if (!this.#waits) for (const { written } of this.#queue) written?.resolve();
  }

  #recover(): void {
    if (!this.#isFailing) return;
    this.#isFailing = false;
    this.#environment.trace.event("info", "server.audit", "the audit log is writable again");
  }

  #now(members: string): Unchained {
    return { timeMs: this.#environment.clock.wallMs(), members };
  }

  #startMembers({ end, tornBytes }: LastRun): string {
    const { rules = DEFAULT_AUDIT_RULES, keepMs, keepBytes } = this.#options;
    return (
      `,"category":"server","action":"start","rules":${quote(rules, RULES_CHARACTERS_MAX)}` +
      member("data", this.data) +
      member("sync", this.isSynchronous ? "answer" : "periodic") +
      member("onFailure", this.#waits ? "wait" : "continue") +
      member("keepMs", keepMs ?? 0) +
      member("keepBytes", keepBytes ?? 0) +
      member("lastRun", end) +
      member("tornBytes", tornBytes === 0 ? undefined : tornBytes)
    );
  }
}

/** Who asked, and from where. */
export function principalMembers(principal: Principal): string {
  const { type, name, method, keyId, address, connection } = principal;
  return (
    member("user", name) +
    member("userType", type) +
    member("method", method) +
    member("apiKeyId", keyId) +
    member("address", address) +
    member("connection", connection)
  );
}

function unchained({ members, timeMs, untilMs, count }: QueuedRecord): Unchained {
  if (count === 1 && members !== LOST) return { timeMs, members };
  return { timeMs, members: `${members},"count":${count},"until":"${isoOf(untilMs)}"` };
}

function expiryMembers({ files, throughSeq }: Expired): string {
  return `,"category":"server","action":"expire","files":${files.length},"throughSeq":${throughSeq}`;
}

function oneOf<const T extends string>(name: string, given: T | undefined, all: readonly T[]): T {
  if (given === undefined || all.includes(given)) return given ?? all[0]!;
  throw protocolError("BAD_OPTION", `the audit option "${name}" must be one of ${all.join(", ")}`);
}

function notOpened(directory: string, cause: Error): Error {
  const advice = isKvsError(cause, "DISK_LOCKED")
    ? "each node needs its own audit folder"
    : "fix the problem, or choose another folder";
  const message = `cannot write the audit log in ${directory} (${cause.message}); ${advice}`;
  return auditError("AUDIT_UNAVAILABLE", message, { cause });
}

function unrecorded(): Error {
  const message = "the request was executed, but its audit record could not be written";
  return auditError("AUDIT_UNAVAILABLE", message, { outcome: "unknown" });
}
