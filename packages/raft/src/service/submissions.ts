/**
 * The commands that this process has submitted, and that are not applied here yet.
 *
 *   submit ──▶ queued ──▶ in a batch, sent to the leader ──▶ applied on this node ──▶ resolved
 *                │                 │   ▲
 *                │                 └───┘ a new leader, or no progress: sent again
 *                ▼                 ▼
 *           times out:        times out:
 *           no effect         outcome unknown
 *
 * 1. A batch never changes once it was sent, so the member table can recognize it by its number.
 * 2. Each batch names the previous one that is still awaited, which keeps the order of commands across retries.
 * 3. Results do not travel: every node applies every command, and this node passes on its own results.
 */
import { ByteWriter } from "@kvs/codec";
import {
  Backoff,
  type Clock,
  KvsError,
  type Timer,
  badArgument,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";

import { type NodeId } from "../core/ids.ts";
import { batchTooLarge } from "../core/raft-error.ts";
import { type CommandsHeader, encodeCommands } from "./entries.ts";
import { type ResultReceiver } from "./machine-adapter.ts";
import { type CallLimits } from "./options.ts";
import { messageOf, outcomeUnknown, resultLost, timedOut } from "./service-error.ts";
import { copyOf, writeValue } from "./values.ts";

/** As for a document. It leaves room for many commands within the limits of the log. */
const COMMAND_BYTES_MAX: number = 16 << 20;
/** What may wait in one process; more is refused. */
const WAITING_COMMANDS_MAX = 100_000;
const WAITING_BYTES_MAX: number = 128 << 20;
/** What may be on its way. The rest stays queued, where a timeout has a known outcome. */
const SENT_COMMANDS_MAX = 4096;
const SENT_BYTES_MAX: number = 8 << 20;
/** A batch is closed once it has this much. */
const BATCH_COMMANDS = 512;
const BATCH_BYTES: number = 256 << 10;
/** One timer checks all deadlines, because a timer for each command would cost more than its encoding. */
const SWEEP_MS = 25;
/** The wait without progress before batches are sent again. It doubles each time. */
const RESEND = { firstMs: 250, maxMs: 2000 };

export interface SubmissionRoute {
  readonly self: NodeId;
  readonly session: number;
  /** Whether the session is open and a leader is known. */
  canSend(): boolean;
  /** Sends an entry to the leader. It may be lost. */
  send(entry: Uint8Array): void;
  /** Why commands may not be getting through. */
  explainDelay(): string;
}

interface Call {
  readonly command: Uint8Array;
  readonly limits: CallLimits;
  readonly deadlineMs: number;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  onAbort: (() => void) | undefined;
  batch: Batch | undefined;
  isSettled: boolean;
}

interface Batch {
  readonly sequence: number;
  readonly calls: Call[];
  /** The calls that are not settled. */
  openCount: number;
  bytes: number;
}

export class Submissions {
  readonly #clock: Clock;
  readonly #route: SubmissionRoute;
  readonly #writer = new ByteWriter();
  #queue: Call[] = [];
  /** The batches with open calls, in order of their sequence numbers. */
  readonly #batches = new Map<number, Batch>();
  #sequence = 0;
  readonly #waiting = { count: 0, bytes: 0 };
  readonly #sent = { count: 0, bytes: 0 };
  readonly #resend = { sinceMs: 0, backoff: new Backoff(RESEND) };
  #isFlushDue = false;
  #timer: Timer | undefined;

  constructor(clock: Clock, route: SubmissionRoute) {
    this.#clock = clock;
    this.#route = route;
  }

  /** @throws {KvsError} `BAD_ARGUMENT`, `RAFT_BATCH_TOO_LARGE`, `RAFT_OVERLOADED`. */
  submit(value: unknown, limits: CallLimits): Promise<unknown> {
    const command = this.#encode(value);
    const waiting = this.#waiting;
    if (waiting.count >= WAITING_COMMANDS_MAX || waiting.bytes + command.length > WAITING_BYTES_MAX)
      throw tooManyCommands(waiting);
    waiting.count++;
    waiting.bytes += command.length;
    const deadlineMs = this.#clock.monotonicMs() + limits.timeoutMs;
    return new Promise((resolve, reject) => {
      const call: Call = {
        command,
        limits,
        deadlineMs,
        resolve,
        reject,
        onAbort: undefined,
        batch: undefined,
        isSettled: false,
      };
      if (limits.signal !== undefined) {
        call.onAbort = () => this.#giveUp(call, "was aborted", limits.signal!.reason);
        limits.signal.addEventListener("abort", call.onAbort);
      }
      this.#queue.push(call);
      this.#scheduleFlush();
      this.#timer ??= this.#clock.schedule(SWEEP_MS, () => this.#sweep());
    });
  }

  /** The leader has changed, or the session has opened: sends all that is open. */
  resume(): void {
    this.#resend.backoff.reset();
    this.#resendAll();
    this.#scheduleFlush();
  }

  /** Returns the receiver of a batch's results, if the batch is one of this process. */
  resultsOf(header: CommandsHeader): ResultReceiver | undefined {
    if (header.node !== this.#route.self || header.session !== this.#route.session)
      return undefined;
    this.#resend.sinceMs = this.#clock.monotonicMs();
    this.#resend.backoff.reset();
    const batch = this.#batches.get(header.sequence);
    if (batch === undefined) return undefined;
    return {
      resolve: (position, result) => this.#resolve(batch.calls[position]!, result),
      refuse: (position, refusal) => {
        const call = batch.calls[position]!;
        if (this.#settle(call)) call.reject(refusal);
      },
    };
  }

  /** A snapshot has brought the effects of the batches up to `sequence`, without their results. */
  skipped(sequence: number): void {
    for (const batch of this.#batches.values()) {
      if (batch.sequence > sequence) return;
      const error = resultLost(
        "its result is not available, because this node caught up from a snapshot",
      );
      for (const call of batch.calls) if (this.#settle(call)) call.reject(error);
    }
  }

  /** Rejects all calls, because the node has stopped with `error`. */
  stop(error: unknown): void {
    for (const call of this.#calls()) this.#giveUp(call, "was interrupted", error);
    this.#queue = [];
    this.#timer?.cancel();
  }

  #encode(value: unknown): Uint8Array {
    if (value === undefined) throw badArgument("command", "a value", value);
    this.#writer.reset();
    writeValue(this.#writer, "command", value);
    const { position } = this.#writer;
    if (position > COMMAND_BYTES_MAX) throw batchTooLarge(position, COMMAND_BYTES_MAX);
    return this.#writer.toBytes();
  }

  #scheduleFlush(): void {
    if (this.#isFlushDue || this.#queue.length === 0) return;
    this.#isFlushDue = true;
    this.#clock.defer(() => {
      this.#isFlushDue = false;
      if (this.#route.canSend()) this.#flush();
    });
  }

  #flush(): void {
    const sent = this.#sent;
    let after = [...this.#batches.keys()].at(-1) ?? 0;
    if (after === 0) this.#resend.sinceMs = this.#clock.monotonicMs();
    let taken = 0;
    while (
      taken < this.#queue.length &&
      sent.count < SENT_COMMANDS_MAX &&
      sent.bytes < SENT_BYTES_MAX
    ) {
      const batch: Batch = { sequence: this.#sequence + 1, calls: [], openCount: 0, bytes: 0 };
      while (
        taken < this.#queue.length &&
        batch.openCount < BATCH_COMMANDS &&
        batch.bytes < BATCH_BYTES
      ) {
        const call = this.#queue[taken++]!;
        if (call.isSettled) continue;
        call.batch = batch;
        batch.calls.push(call);
        batch.openCount++;
        batch.bytes += call.command.length;
      }
      if (batch.openCount === 0) break;
      this.#sequence = batch.sequence;
      this.#batches.set(batch.sequence, batch);
      sent.count += batch.openCount;
      sent.bytes += batch.bytes;
      this.#send(batch, after);
      after = batch.sequence;
    }
    if (taken > 0) this.#queue = this.#queue.slice(taken);
  }

  #resendAll(): void {
    this.#resend.sinceMs = this.#clock.monotonicMs();
    if (!this.#route.canSend()) return;
    let after = 0;
    for (const batch of this.#batches.values()) {
      this.#send(batch, after);
      after = batch.sequence;
    }
  }

  #send({ sequence, calls }: Batch, after: number): void {
    const { self: node, session } = this.#route;
    const commands = calls.map(({ command }) => command);
    this.#route.send(encodeCommands({ node, session, sequence, after }, commands));
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    let why: string | undefined;
    for (const call of this.#calls()) {
      if (call.deadlineMs > nowMs || !this.#settle(call)) continue;
      why ??= this.#route.explainDelay();
      const { timeoutMs } = call.limits;
      if (call.batch === undefined) call.reject(timedOut("the command", timeoutMs, why));
      else call.reject(outcomeUnknown(`the command timed out after ${timeoutMs} ms`, why));
    }
    this.#queue = this.#queue.filter(({ isSettled }) => !isSettled);
    const { sinceMs, backoff } = this.#resend;
    if (this.#batches.size > 0 && nowMs - sinceMs >= backoff.delayMs) {
      backoff.next();
      this.#resendAll();
    }
    this.#timer =
      this.#waiting.count === 0 ? undefined : this.#clock.schedule(SWEEP_MS, () => this.#sweep());
  }

  *#calls(): Generator<Call, void, undefined> {
    for (const { calls } of this.#batches.values()) yield* calls;
    yield* this.#queue;
  }

  /** The result is copied now, because it may be a part of the state that the next command changes. */
  #resolve(call: Call, result: unknown): void {
    if (!this.#settle(call)) return;
    try {
      call.resolve(copyOfResult(result));
    } catch (error) {
      call.reject(resultLost(isKvsError(error) ? withoutCode(error) : messageOf(error)));
    }
  }

  #giveUp(call: Call, event: string, reason: unknown): void {
    if (!this.#settle(call)) return;
    if (call.batch === undefined) call.reject(reason);
    else call.reject(outcomeUnknown(`the command ${event}`, messageOf(reason), reason));
  }

  /** Releases what a call holds. Returns false if it was settled before. */
  #settle(call: Call): boolean {
    if (call.isSettled) return false;
    call.isSettled = true;
    if (call.onAbort !== undefined) call.limits.signal!.removeEventListener("abort", call.onAbort);
    this.#waiting.count--;
    this.#waiting.bytes -= call.command.length;
    const { batch } = call;
    if (batch !== undefined && --batch.openCount === 0) {
      this.#batches.delete(batch.sequence);
      this.#sent.count -= batch.calls.length;
      this.#sent.bytes -= batch.bytes;
      this.#scheduleFlush();
    }
    return true;
  }
}

/** @throws {KvsError} if the result has a value that cannot be copied. */
export function copyOfResult(result: unknown): unknown {
  return typeof result !== "object" || result === null ? result : copyOf("its result", result);
}

function tooManyCommands({ count, bytes }: { count: number; bytes: number }): KvsError {
  const message = `too many commands are waiting on this node (${count}, with ${bytes} bytes); retry later`;
  return new KvsError("RAFT_OVERLOADED", message, { outcome: "none", retryable: true });
}
