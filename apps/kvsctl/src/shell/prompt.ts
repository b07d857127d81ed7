/**
 * The prompt of the shell: `node:repl` edits lines, and this file decides when it sees the keys.
 *
 * 1. While an input runs or a completion is looked up, further keys wait. The REPL would otherwise run pasted lines at once,
 *    each before the promise of the one above it has settled.
 * 2. While an input runs, the terminal is in its usual mode, so Ctrl-C is a SIGINT, which also stops a loop that never awaits.
 * 3. A paste that the terminal marks as one is a single input, so its lines may begin with `.sort(…)`.
 */
import { once } from "node:events";
import { type REPLServer, Recoverable, start } from "node:repl";
import { Readable } from "node:stream";
import { harmless } from "../output.ts";
import { Completer } from "./completer.ts";
import { isIncomplete } from "./evaluator.ts";
import { SavedInputs } from "./saved-inputs.ts";
import { describeError } from "./printer.ts";
import type { Shell } from "./shell.ts";

/** Bracketed paste, as xterm defines it. */
const MARK_PASTES = "\u001B[?2004h";
const MARK_NO_PASTES = "\u001B[?2004l";
const PASTE_BEGINS = "\u001B[200~";
const PASTE_ENDS = "\u001B[201~";

/** Runs inputs until the user leaves. */
export async function prompt(shell: Shell): Promise<void> {
  const saved = new SavedInputs();
  const completer = new Completer(shell.connection, shell.evaluator);
  const keys = new Keys();
  const promptText = (): string => `${harmless(shell.connection.database.name)}> `;
  const run = async (code: string, finish: () => void): Promise<void> => {
    saved.add(code);
    keys.setMode(false);
    const ending = await shell.run({ code, showsValue: true });
    completer.forget();
    if (ending === "interrupted") keys.discard();
    if (ending === "exit") return server.close();
    keys.setMode(true);
    server.setPrompt(promptText());
    finish();
  };
  process.stdout.write('Type JavaScript that uses db, or "help". Press Ctrl-D to exit.\n');
  const server: REPLServer = start({
    prompt: promptText(),
    input: keys,
    output: process.stdout,
    terminal: true,
    useGlobal: true,
    ignoreUndefined: true,
    preview: false,
    // Results are shown by the shell. The REPL shows only what a timer or another callback has thrown.
    writer: describeError,
    eval(code, _context, _file, finish) {
      if (keys.isWithinPaste || isIncomplete(code))
        finish(new Recoverable(new SyntaxError("Unexpected end of input")), undefined);
      else keys.holdDuring(run(code, () => finish(null, undefined)));
    },
    completer(line: string, finish: (error: null, result: [string[], string]) => void) {
      keys.holdDuring(completer.complete(line).then((result) => finish(null, result)));
    },
  });
  // Its own way with a file of history would also save lines with secrets.
  (server as REPLServer & { history: string[] }).history.push(...saved.lines.toReversed());
  keys.listen(() => server.close());
  try {
    await once(server, "exit");
  } finally {
    keys.destroy();
  }
}

/** Standard input, passed on line by line. */
class Keys extends Readable {
  readonly isTTY = true;
  /** Whether the line that has just been passed on has more of its paste behind it. */
  isWithinPaste = false;
  #waiting = "";
  #isHeld = false;
  readonly #onData = (text: string): void => {
    this.#waiting += text;
    this.#pass();
  };

  listen(onEnd: () => void): void {
    process.stdin.setEncoding("utf8").on("data", this.#onData).once("end", onEnd);
  }

  /** The REPL calls this at its start and end, and around Ctrl-Z. */
  setRawMode(isRaw: boolean): this {
    this.setMode(isRaw);
    return this;
  }

  setMode(isEditing: boolean): void {
    process.stdin.setRawMode(isEditing);
    process.stdout.write(isEditing ? MARK_PASTES : MARK_NO_PASTES);
  }

  holdDuring(work: Promise<void>): void {
    this.#isHeld = true;
    process.stdin.pause();
    void work.finally(() => {
      this.#isHeld = false;
      if (this.destroyed) return;
      process.stdin.resume();
      this.#pass();
    });
  }

  /** Drops what was typed ahead. */
  discard(): void {
    this.#waiting = "";
  }

  override _read(): void {
    // The keys come when they are typed.
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    process.stdin.off("data", this.#onData).pause();
    done(error);
  }

  #pass(): void {
    while (!this.#isHeld && !this.destroyed && this.#waiting !== "") {
      if (this.#waiting.startsWith(PASTE_BEGINS)) {
        const end = this.#waiting.indexOf(PASTE_ENDS);
        if (end === -1) return;
        const paste = this.#waiting.slice(PASTE_BEGINS.length, end);
        this.#waiting = this.#waiting.slice(end + PASTE_ENDS.length);
        this.#passPaste(paste);
        continue;
      }
      const [line] = /^[^\r\n]*(?:\r\n?|\n|$)/.exec(this.#waiting)!;
      const [text = ""] = line.split(PASTE_BEGINS, 1);
      this.#waiting = this.#waiting.slice(text.length);
      this.emit("data", text.replace(/\r?\n$/, "\r"));
    }
  }

  /** A paste that ends with a line break runs at once, and any other waits for Enter. */
  #passPaste(paste: string): void {
    const lines = paste.replace(/[\r\n]\s*$/, "\r").split(/\r\n?|\n/);
    const last = lines.pop()!;
    for (const [at, line] of lines.entries()) {
      this.isWithinPaste = last !== "" || at < lines.length - 1;
      this.emit("data", `${line}\r`);
    }
    this.isWithinPaste = false;
    if (last !== "") this.emit("data", last.replace(/\t$/, " ")); // a final tab would ask for a completion
  }
}
