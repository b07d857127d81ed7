import { formatCount } from "../../ui/format.ts";
import { type DocumentWindow, ROWS_MAX, type Row } from "./document-window.ts";
import { keyOf } from "./row-identity.ts";

/** A row, and where the user has seen it. */
export interface PlacedRow {
  readonly index: number;
  readonly row: Row;
}

/** Up to `ROWS_MAX` selected rows. They are known by their documents, because their positions change when other writers insert or delete. */
export class RowSelection {
  readonly #identity: readonly string[];
  readonly #rows: ReadonlyMap<string, Row>;

  constructor(identity: readonly string[], rows: ReadonlyMap<string, Row> = new Map()) {
    this.#identity = identity;
    this.#rows = rows;
  }

  get rows(): Row[] {
    return [...this.#rows.values()];
  }

  has(row: Row): boolean {
    return this.#rows.has(keyOf(row.value, this.#identity));
  }

  /** A copy in which these rows are selected, or are not. @throws {Error} if it would have too many. */
  with(rows: readonly Row[], isSelected: boolean): RowSelection {
    const next = new Map(this.#rows);
    for (const row of rows) {
      const key = keyOf(row.value, this.#identity);
      if (isSelected) next.set(key, row);
      else next.delete(key);
    }
    requireRoom(next.size);
    return new RowSelection(this.#identity, next);
  }

  /**
   * A copy in which all rows between two rows are toggled as `to` is, whether or not they are loaded.
   *
   * @throws {Error} if the rows are too many, or are no longer where the user has seen them.
   */
  async withRange(
    documents: DocumentWindow,
    from: PlacedRow,
    to: PlacedRow,
  ): Promise<RowSelection> {
    const [first, last] = from.index < to.index ? [from, to] : [to, from];
    requireRoom(last.index - first.index + 1);
    const rows = await documents.between(first.index, last.index);
    const isInPlace = ({ index, row }: PlacedRow): boolean => {
      const found = rows[index - first.index];
      return (
        found !== undefined &&
        keyOf(found.value, this.#identity) === keyOf(row.value, this.#identity)
      );
    };
    if (isInPlace(first) && isInPlace(last)) return this.with(rows, !this.has(to.row));
    throw new Error(
      "the selection was not changed, because other clients have inserted or deleted documents; refresh the rows, and try again",
    );
  }
}

function requireRoom(count: number): void {
  if (count <= ROWS_MAX) return;
  throw new Error(
    `the selection was not changed, because it can have at most ${formatCount(ROWS_MAX)} rows; ` +
      "to act on more documents, use a filter and select none",
  );
}
