/**
 * Decides whether the apostrophe in a field such as `'+49 30 123` is part of its value. A CSV export
 * adds one to every string that looks like a formula, but another program's file may mean it.
 */
import { quote } from "@kvs/env/internal";
import { hasEscapingApostrophe, isTextFormula, needsApostrophe } from "./csv-fields.ts";
import { TransferFailure } from "./transfer-failure.ts";

/** An export's first line begins with the column `_id`, is separated by commas, and ends with CRLF. */
const EXPORT_HEADER = /^_id(?:,[^\r\n]*)?\r\n/;

/** Returns why a field cannot be imported unless the user says what its apostrophe means. */
export function ambiguityOf(field: string): string {
  return (
    `${quote(field.slice(0, 40))} begins with an apostrophe that may only protect it from spreadsheets; ` +
    "pass --unescape to remove such apostrophes, or --no-unescape to store them"
  );
}

/** Finds out whether a file is an export, unless the user has chosen whether to remove escapes. */
export class EscapeSurvey {
  readonly #choice: boolean | undefined;
  #mayBeExport: boolean;
  #ambiguity: string | undefined;

  /** @param head The beginning of the file. */
  constructor(head: Uint8Array, choice: boolean | undefined) {
    this.#choice = choice;
    this.#mayBeExport = EXPORT_HEADER.test(new TextDecoder().decode(head));
  }

  /** Whether to remove escapes, judging by the fields so far. `undefined` if a field with one is ambiguous. */
  get unescapes(): boolean | undefined {
    return this.#choice ?? (this.#mayBeExport || undefined);
  }

  /** @throws {TransferFailure} if the file has an escaped string, and is not an export. */
  note(fields: readonly string[], line: number): void {
    if (this.#choice !== undefined) return;
    for (const field of fields) {
      if (!needsApostrophe(field) || isTextFormula(field)) continue;
      if (hasEscapingApostrophe(field)) this.#ambiguity ??= `line ${line}: ${ambiguityOf(field)}`;
      // An export escapes all such fields, except for negative numbers.
      else if (Number.isNaN(Number(field))) this.#mayBeExport = false;
    }
    if (this.#ambiguity !== undefined && !this.#mayBeExport)
      throw new TransferFailure(this.#ambiguity);
  }
}
