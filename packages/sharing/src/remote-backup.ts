/**
 * The continuous backup runs in the owner. Another process asks about it on a connection of its own, which carries one
 * answer as JSON, and is then closed.
 */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import {
  type Clock,
  type Connection,
  KvsError,
  type Timer,
  isKvsError,
  scheduleUpkeep,
  withoutCode,
} from "@kvs/env/internal";
import { type TakenBackup } from "@kvs/protocol";
import { type ContinuousBackup } from "@kvs/query/engine";

/** `status` cannot wait, so it gives what the owner has said at most this long ago. */
const POLL_MS = 1000;

type BackupStatus = ReturnType<ContinuousBackup["status"]>;
type PlainError = Pick<KvsError, "code" | "message" | "outcome" | "retryable" | "details">;

export type BackupQuestion = "status" | "flush" | "take";

export interface BackupAnswer {
  readonly status: Omit<BackupStatus, "error">;
  readonly statusError: PlainError | undefined;
  /** Why a `flush` or a `take` has failed. */
  readonly flushError: PlainError | undefined;
  readonly taken?: TakenBackup | undefined;
}

export interface RemoteBackupDependencies {
  readonly clock: Clock;
  /** The backup of this process, once it is the owner. */
  readonly own: () => ContinuousBackup | undefined;
  /** Asks the current owner, until one answers. @throws {KvsError} */
  readonly ask: (question: BackupQuestion) => Promise<BackupAnswer>;
  /** Keeps the process alive meanwhile. */
  readonly hold: <T>(work: Promise<T>) => Promise<T>;
}

export class RemoteBackup implements ContinuousBackup {
  readonly #deps: RemoteBackupDependencies;
  #status: BackupStatus | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: RemoteBackupDependencies) {
    this.#deps = deps;
  }

  /** Fetches the status, and keeps it fresh while another process is the owner. @throws {KvsError} if no owner answers. */
  async start(): Promise<void> {
    if (this.#deps.own() !== undefined) return;
    try {
      await this.#ask("status");
    } finally {
      if (this.#status !== undefined && !this.#isStopped)
        this.#timer = scheduleUpkeep(this.#deps.clock, POLL_MS, () => this.#poll());
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  status(): BackupStatus {
    return this.#deps.own()?.status() ?? this.#status!;
  }

  async flush(): Promise<void> {
    await this.#deps.hold<unknown>(this.#deps.own()?.flush() ?? this.#ask("flush"));
  }

  async take(): Promise<TakenBackup> {
    return (await this.#deps.hold(this.#deps.own()?.take() ?? this.#ask("take")))!;
  }

  #poll(): void {
    this.start().catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
      this.#status = { ...this.#status!, state: this.#isStopped ? "stopped" : "failing", error };
    });
  }

  async #ask(question: BackupQuestion): Promise<TakenBackup | undefined> {
    const { status, statusError, flushError, taken } = await this.#deps.ask(question);
    this.#status = { ...status, error: statusError && errorOf(statusError) };
    if (flushError !== undefined) throw errorOf(flushError);
    return taken;
  }
}

/** The owner's side. */
export async function answerAboutBackup(
  connection: Connection,
  question: BackupQuestion,
  backup: ContinuousBackup | undefined,
): Promise<void> {
  connection.start({ frame: () => undefined, closed: () => undefined });
  let flushError: PlainError | undefined;
  let taken: TakenBackup | undefined;
  try {
    if (question === "flush") await backup?.flush();
    if (question === "take") taken = await backup?.take();
  } catch (error) {
    if (!isKvsError(error)) throw error;
    flushError = plainOf(error);
  }
  if (backup !== undefined) {
    const { error, ...status } = backup.status();
    const answer: BackupAnswer = {
      status,
      statusError: error && plainOf(error),
      flushError,
      taken,
    };
    connection.send(encodeUtf8(JSON.stringify(answer)));
  }
  connection.close();
}

/** The other side. @throws {KvsError} `NET_REFUSED` (retryable) if the owner leaves first. */
export function readBackupAnswer(connection: Connection): Promise<BackupAnswer> {
  return new Promise((resolve, reject) => {
    connection.start({
      frame: (bytes) => resolve(JSON.parse(decodeUtf8(bytes)) as BackupAnswer),
      closed: () =>
        reject(
          new KvsError("NET_REFUSED", "the process that owns the shared folder has disconnected", {
            outcome: "none",
            retryable: true,
          }),
        ),
    });
  });
}

function plainOf(error: KvsError): PlainError {
  const { code, outcome, retryable, details } = error;
  return { code, message: withoutCode(error), outcome, retryable, details };
}

function errorOf({ code, message, ...options }: PlainError): KvsError {
  return new KvsError(code, message, options);
}
