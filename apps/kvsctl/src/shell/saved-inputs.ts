import { appendFileSync, chmodSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { harmless } from "../output.ts";

const LINES_MAX = 1000;
/** A longer input is pasted data, which would push the commands out. */
const INPUT_CHARACTERS_MAX = 10_000;
const OWNER_ONLY = 0o600;
/** Words that name a secret, a URL with a password, an API key of KVS, a JWT, and a private key. */
const SECRET =
  /passw|passphrase|\bpass\b|pwd|secret|token|credential|api.?key|jwt|setupCode|bearer |:\/\/[^\s/:]*:[^\s/]*@|kvs_[\da-f]{16}_|eyJ[\w-]+\.[\w-]+\.|private.?key/i;

/**
 * The lines of earlier sessions, in `~/.kvsctl_history` or the file that `KVS_HISTORY` names; none if that is empty.
 * Inputs are appended one by one, so several shells can share the file. A file that fails costs only the saved inputs.
 */
export class SavedInputs {
  /** The oldest first. */
  readonly lines: string[] = [];
  #path = process.env["KVS_HISTORY"] ?? join(homedir(), ".kvsctl_history");

  constructor() {
    this.#withFile((path) => {
      appendFileSync(path, "", { mode: OWNER_ONLY });
      if (!statSync(path).isFile()) return; // such as /dev/null, whose mode is not ours to change
      chmodSync(path, OWNER_ONLY);
      const all = readFileSync(path, "utf8").split("\n").filter(Boolean);
      this.lines.push(...all.slice(-LINES_MAX).map((line) => harmless(line)));
      if (all.length > 2 * LINES_MAX) writeFileSync(path, `${this.lines.join("\n")}\n`);
    });
  }

  /** Leaves out all lines of an input that may hold a secret, since its value may be a line below its name. */
  add(input: string): void {
    const isHidden = input.startsWith(" ") || SECRET.test(input);
    if (isHidden || input.trim() === "" || input.length > INPUT_CHARACTERS_MAX) return;
    const text = `${input.trimEnd().replaceAll(/\r\n?/g, "\n")}\n`;
    this.#withFile((path) => appendFileSync(path, text, { mode: OWNER_ONLY }));
  }

  #withFile(body: (path: string) => void): void {
    if (this.#path === "") return;
    try {
      body(this.#path);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      process.stderr.write(`kvsctl: cannot save the command history to ${this.#path} (${code})\n`);
      this.#path = "";
    }
  }
}
