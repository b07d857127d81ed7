import { closeSync, openSync } from "node:fs";
import { isatty } from "node:tty";
import { STOP_MESSAGE } from "./shell-path.ts";

/** A second Ctrl-C within this time is the same one: a terminal delivers it twice through npm. */
const SAME_SIGNAL_MS = 2000;

export interface SignalHandlers {
  /** The process is asked to end, by Ctrl-C or SIGTERM, or by what Windows has in their place. */
  readonly stop: () => void;
  /** It is asked again, later. */
  readonly force: () => void;
  /** The terminal was closed that the process was started from, and does not use. */
  readonly hungUp: () => void;
  /** If given, it gets every SIGHUP, and that signal never ends the process. Not on Windows. */
  readonly reload?: (() => void) | undefined;
}

/** Calls what belongs to the signals that ask a server to end. */
export function onStopSignal({ stop, force, hungUp, reload }: SignalHandlers): void {
  let firstMs: number | undefined;
  const handle = (): void => {
    const nowMs = performance.now();
    if (firstMs === undefined) {
      firstMs = nowMs;
      stop();
    } else if (nowMs - firstMs > SAME_SIGNAL_MS) {
      force();
    }
  };
  process.on("SIGINT", handle);
  process.on("SIGTERM", handle);
  if (process.platform !== "win32") {
    process.on("SIGHUP", reload ?? (hasLeftTerminal() ? hungUp : handle));
    return;
  }
  // SIGHUP means that the console window was closed, and Windows ends the process some seconds later (libuv, src/win/signal.c).
  process.on("SIGHUP", handle);
  process.on("SIGBREAK", handle);
  process.on("message", (message) => {
    if (message === STOP_MESSAGE) handle();
  });
}

/**
 * Whether the process was started from a terminal and neither reads nor writes there, as under nohup. That program
 * has SIGHUP ignored and says so in no other way; Node.js sets every signal back when it starts
 * (`ResetSignalHandlers` in src/node.cc).
 */
function hasLeftTerminal(): boolean {
  if ([0, 1, 2].some((descriptor) => isatty(descriptor))) return false;
  try {
    closeSync(openSync("/dev/tty", "r")); // tty(4): the terminal that controls the process
    return true;
  } catch {
    return false; // ENXIO: there is none, so that somebody else sends the signal
  }
}
