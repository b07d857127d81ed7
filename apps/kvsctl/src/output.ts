import {
  type AnyDocument,
  type ExtendedJson,
  entriesOf,
  memberOf,
  toJson,
} from "@kvs/codec/internal";

/** A cell is cut to this many characters, or fewer where the terminal is narrow. */
const CELL_CHARACTERS_MAX = 60;
/** Columns narrower than this tell nothing. */
const CELL_CHARACTERS_MIN = 10;
/** Around the text of a cell: a space on both sides and a line. */
const CELL_FRAME = 3;
const TERMINAL_COLUMNS = 80;

/** The parameters of ECMA-48's "select graphic rendition". */
const STYLES = { bold: "1", dim: "2", found: "1;33" } as const;

/** A part of a line. Without colours, a word that was `found` stands between asterisks. */
export interface Span {
  readonly text: string;
  readonly style?: keyof typeof STYLES;
}

/** Where a command writes: tables for people, or a JSON value per line for programs. */
export class Output {
  readonly isJson: boolean;
  /** Whether a person reads it. */
  readonly isTerminal: boolean;
  readonly #stream: NodeJS.WriteStream;

  constructor(isJson: boolean, stream: NodeJS.WriteStream = process.stdout) {
    this.isJson = isJson;
    this.isTerminal = stream.isTTY; // undefined where the stream is a file or a pipe
    this.#stream = stream;
  }

  /** Text and a newline; waits while the reader is slow. */
  line(text: string): Promise<void> {
    return this.#writeLine(this.isTerminal ? harmless(text) : text);
  }

  /** A line for a terminal. Each text is made harmless before it gets its colour. */
  styled(spans: readonly Span[]): Promise<void> {
    const hasColors = this.isTerminal && this.#stream.hasColors();
    const parts = spans.map(({ text, style }) => {
      if (hasColors && style !== undefined)
        return `\u001B[${STYLES[style]}m${harmless(text)}\u001B[0m`;
      return style === "found" ? `*${harmless(text)}*` : harmless(text);
    });
    return this.#writeLine(parts.join(""));
  }

  /** As much of a text as one line of the terminal holds. */
  fitted(text: string): string {
    const columns = this.#columns();
    return cut(harmless(text.slice(0, 2 * columns + 2)), columns);
  }

  async #writeLine(text: string): Promise<void> {
    const hasRoom = this.#stream.write(`${text}\n`);
    if (!hasRoom) await new Promise((resolve) => this.#stream.once("drain", resolve));
  }

  /** Waits until the system has taken what was written. If the reader has gone, the process ends instead. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      this.#stream.write("", (error) => error ?? resolve());
    });
  }

  /** One value on one line, as JSON. */
  value(value: unknown, form?: ExtendedJson): Promise<void> {
    return this.line(toJson(value, form));
  }

  /** A sentence for people; nothing with `--json`. */
  async say(text: string): Promise<void> {
    if (!this.isJson) await this.line(text);
  }

  /** Rows under headings, as wide as the terminal at most. */
  async table(headings: readonly string[], rows: readonly (readonly unknown[])[]): Promise<void> {
    const { default: Table } = await import("cli-table3");
    const columns = this.#columns();
    const cells = rows.map((row) => row.map((cell) => oneLine(cell)));
    const widths = headings.map((heading, at) =>
      cells.reduce((most, row) => Math.max(most, row[at]!.length), heading.length),
    );
    const fitted = fitWidths(widths, columns);
    const table = new Table({
      head: [...headings],
      style: { head: [], border: [], compact: true },
    });
    for (const row of cells) table.push(row.map((cell, at) => cut(cell, fitted[at]!)));
    await this.line(table.toString());
  }

  /** Documents as a table: a column for each name, most frequent first. */
  async documents(documents: readonly object[]): Promise<void> {
    const counts = new Map<string, number>();
    for (const document of documents) {
      for (const [name] of entriesOf(document as AnyDocument))
        counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    const names = [...counts.keys()].toSorted((a, b) => rank(b, counts) - rank(a, counts));
    const room = Math.floor((this.#columns() - 1) / (CELL_CHARACTERS_MIN + CELL_FRAME));
    const shown = names.slice(0, Math.max(1, room));
    const rows = documents.map((document) =>
      shown.map((name) => {
        const member = memberOf(document as AnyDocument, name);
        return member === undefined ? "" : member;
      }),
    );
    await this.table(shown, rows);
    if (names.length === shown.length) return;
    await this.line(
      `(columns not shown: ${names.slice(shown.length).join(", ")}; --json shows everything)`,
    );
  }

  #columns(): number {
    const { columns } = this.#stream as Partial<NodeJS.WriteStream>;
    return columns === undefined || columns === 0 ? TERMINAL_COLUMNS : columns;
  }
}

/** How early a column stands: `_id` first, then by how many documents have it. */
function rank(name: string, counts: ReadonlyMap<string, number>): number {
  return name === "_id" ? Infinity : counts.get(name)!;
}

/** Makes the widest columns narrower until all of them fit. */
export function fitWidths(widths: readonly number[], columns: number): number[] {
  const fitted = widths.map((width) => Math.min(width, CELL_CHARACTERS_MAX));
  const room = columns - 1 - CELL_FRAME * fitted.length;
  for (;;) {
    const sum = fitted.reduce((total, width) => total + width, 0);
    const widest = Math.max(...fitted);
    if (sum <= room || widest <= CELL_CHARACTERS_MIN) return fitted;
    fitted[fitted.indexOf(widest)] = widest - 1;
  }
}

function oneLine(value: unknown): string {
  const isPlain = typeof value === "string" || typeof value === "bigint";
  const text = isPlain ? String(value) : toJson(value);
  return harmless(text.slice(0, CELL_CHARACTERS_MAX * 4).replaceAll(/\s+/g, " "));
}

function cut(text: string, width: number): string {
  const characters = Array.from(text); // a surrogate pair is not cut apart
  return characters.length > width ? `${characters.slice(0, width - 1).join("")}…` : text;
}

/** Stored text may hold sequences that command a terminal: they are shown instead. */
export function harmless(text: string): string {
  // oxlint-disable-next-line no-control-regex -- that is what is looked for
  return text.replaceAll(/[\u0000-\u0008\u000B-\u001F\u007F-\u009F]/g, (character) => {
    return `\\x${character.charCodeAt(0).toString(16).padStart(2, "0")}`;
  });
}

/** "1 document", "2 documents". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** The flag `--extended-json`. */
export interface JsonFlags {
  readonly extendedJson?: ExtendedJson;
}
