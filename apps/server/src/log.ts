import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  renameSync,
  statSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { type Trace, type TraceLevel } from "@kvs/env";
import { createStderrTrace } from "@kvs/node/internal";
import { type DestinationStream, pino } from "pino";

/** Log that waits in memory while its file system is full; what comes then is dropped. */
const WAITING_BYTES_MAX: number = 1 << 20;
/** A file of the log that is longer becomes the latest of the earlier ones. */
const FILE_BYTES_MAX: number = 16 << 20;
const EARLIER_FILES = 4;

/** Fields of an event that have a place of their own in a log line. */
const OWN_PLACES = new Set(["transaction_id", "trace_id", "duration_ms"]);

export interface LogOptions {
  readonly level: TraceLevel;
  readonly format: "json" | "text";
  readonly nodeId: string;
  /** A folder for the log, beside the standard streams; "" for none. */
  readonly folder: string;
}

/**
 * Writes events as log lines: text to standard error for people, or JSON to standard output, a line
 * each:
 *
 *   {"timestamp":"…","level":"INFO","component":"…","node_id":"…","message":"…","context":{…}}
 *
 * with `transaction_id`, `trace_id` and `duration_ms` where they are known. The files of the folder are JSON, too.
 *
 * A log that cannot be written, for its disk is full or its reader is gone, does not stop the server.
 *
 * @throws What node:fs reports, if there is no such folder and none can be made, or no file in it.
 */
export function createLog(options: LogOptions): Trace {
  const { level, format, folder } = options;
  const file = folder === "" ? undefined : new LogFile(folder);
  if (format === "text") {
    const text = createStderrTrace(level);
    if (file === undefined) return text;
    const json = jsonTrace(options, file);
    return {
      isEnabled: (asked) => text.isEnabled(asked),
      event(...event) {
        text.event(...event);
        json.event(...event);
      },
    };
  }
  const stdout = pino.destination({ fd: 1, sync: true, maxLength: WAITING_BYTES_MAX });
  stdout.on("error", () => undefined); // the next line tries again
  if (file === undefined) return jsonTrace(options, stdout);
  const both = (line: string): void => {
    stdout.write(line);
    file.write(line);
  };
  return jsonTrace(options, { write: both });
}

function jsonTrace({ level, nodeId }: LogOptions, lines: DestinationStream): Trace {
  const logger = pino(
    {
      level,
      base: null,
      messageKey: "message",
      timestamp: () => `,"timestamp":"${new Date().toISOString()}"`,
      formatters: { level: (label) => ({ level: label.toUpperCase() }) },
    },
    lines,
  );
  return {
    isEnabled: (asked) => logger.isLevelEnabled(asked),
    event(of, component, message, fields = {}) {
      const line: Record<string, unknown> = { component, node_id: nodeId };
      const context: Record<string, unknown> = {};
      for (const [name, value] of Object.entries(fields)) {
        if (OWN_PLACES.has(name)) line[name] = value;
        else context[name] = value;
      }
      if (Object.keys(context).length > 0) line["context"] = context;
      logger[of](line, message);
    },
  };
}

/** `kvs.log` in a folder, and before it `kvs.log.1` to `kvs.log.4`, the oldest last. */
export class LogFile implements DestinationStream {
  readonly #path: string;
  readonly #bytesMax: number;
  #descriptor: number;
  #bytes: number;

  constructor(folder: string, bytesMax: number = FILE_BYTES_MAX) {
    this.#path = join(folder, "kvs.log");
    this.#bytesMax = bytesMax;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    this.#descriptor = openSync(this.#path, "a", 0o600);
    this.#bytes = statSync(this.#path).size;
  }

  write(line: string): void {
    try {
      if (this.#bytes >= this.#bytesMax) this.#begin();
    } catch {
      // On Windows, a program that reads one of the files can keep it from being renamed. The present file grows meanwhile.
    }
    try {
      this.#bytes += writeSync(this.#descriptor, line);
    } catch {
      // The disk is full: standard output still has the line.
    }
  }

  /** Begins a new file. Only files before the first gap move, so repeating an attempt that failed half way loses no more of them. */
  #begin(): void {
    let gap = 1;
    while (gap < EARLIER_FILES && existsSync(`${this.#path}.${gap}`)) gap++;
    for (let age = gap; age >= 1; age--) {
      const newer = age === 1 ? this.#path : `${this.#path}.${age - 1}`;
      if (statSync(newer, { throwIfNoEntry: false }) !== undefined) {
        renameSync(newer, `${this.#path}.${age}`);
      }
    }
    const descriptor = openSync(this.#path, "a", 0o600);
    closeSync(this.#descriptor);
    this.#descriptor = descriptor;
    this.#bytes = 0;
  }
}
