import { UNCLOSED_QUOTE } from "./csv-fields.ts";
import { RecordBytes, type RecordText, withoutMark } from "./record-text.ts";

const NEWLINE = 0x0a;
const RETURN = 0x0d;
const SPACE = 0x20;
const QUOTE = 0x22;

/**
 * Cuts CSV into its records: lines, save that a quoted field may hold newlines. They end with LF, CR or
 * both. Empty lines are left out. What a record holds is the parser's; a bad one spoils no other, but a quote that is never
 * closed takes in all that follows.
 *
 * No library does this, because a bad record must not take others with it. Told to skip bad records, csv-parse 7 lost the two
 * good ones after a field with text behind its closing quote. Called for each record alone, it took 27 µs for three fields.
 *
 * @param delimiter A byte, known once the first line is: fields end there.
 * @param hasQuotes Whether quotes may enclose a field. If not, each line is a record.
 */
export async function* splitCsv(
  chunks: AsyncIterable<Uint8Array>,
  isDelimiter: (byte: number) => boolean,
  hasQuotes: boolean,
): AsyncGenerator<RecordText> {
  const splitter = new CsvSplitter(isDelimiter, hasQuotes);
  for await (const chunk of withoutMark(chunks)) yield* splitter.push(chunk);
  yield* splitter.end();
}

class CsvSplitter {
  readonly #isDelimiter: (byte: number) => boolean;
  readonly #hasQuotes: boolean;
  readonly #record = new RecordBytes();
  #line = 1;
  #startLine = 1;
  #isBehindReturn = false;
  /** Where we are: at the beginning of a field, in one, in quotes, or behind a quote within those. */
  #place: "start" | "plain" | "quoted" | "behind-quote" = "start";

  constructor(isDelimiter: (byte: number) => boolean, hasQuotes: boolean) {
    this.#isDelimiter = isDelimiter;
    this.#hasQuotes = hasQuotes;
  }

  *push(chunk: Uint8Array): Generator<RecordText> {
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      const byte = chunk[at]!;
      const isLineEnd = byte === NEWLINE || byte === RETURN;
      const isEnd = isLineEnd && this.#place !== "quoted";
      this.#place = isEnd ? "start" : this.#next(byte);
      // CR and LF end one line together; the empty record between them is left out.
      if (isLineEnd && !(byte === NEWLINE && this.#isBehindReturn)) this.#line++;
      this.#isBehindReturn = byte === RETURN;
      if (!isEnd) continue;
      this.#record.push(chunk.subarray(from, at));
      from = at + 1;
      yield* this.#take();
    }
    this.#record.push(chunk.subarray(from));
  }

  *end(): Generator<RecordText> {
    const isOpen = this.#place === "quoted";
    for (const record of this.#take()) {
      yield isOpen ? { ...record, problem: UNCLOSED_QUOTE } : record;
    }
  }

  #next(byte: number): "start" | "plain" | "quoted" | "behind-quote" {
    if (this.#place === "quoted") return byte === QUOTE ? "behind-quote" : "quoted";
    // A quote opens a field at its beginning; within quotes, two of them stand for one.
    if (byte === QUOTE && this.#place !== "plain" && this.#hasQuotes) return "quoted";
    if (this.#isDelimiter(byte)) return "start";
    return byte === SPACE && this.#place === "start" ? "start" : "plain"; // a, "b"
  }

  *#take(): Generator<RecordText> {
    const record = this.#record.take(this.#startLine);
    this.#startLine = this.#line;
    if (record.problem !== undefined || record.text.trim() !== "") yield record;
  }
}
