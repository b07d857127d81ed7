import {
  type AnyDocument,
  type DocumentValue,
  bsonTypeOf,
  entriesOf,
  isDate,
  memberOf,
} from "@kvs/codec";
import { type VNode } from "preact";
import { useCallback } from "preact/hooks";
import { changeQuery } from "../../app/route.ts";
import { formatCount } from "../../ui/format.ts";
import { Icon } from "../../ui/icon.tsx";
import { preview, printName } from "../../values/print-value.ts";
import { type DocumentWindow, type Row } from "./document-window.ts";
import { type VirtualRow, VirtualRows } from "./virtual-rows.tsx";

/** The tree shows the other fields. */
export const COLUMNS_MAX = 60;
const CELL_CHARACTERS = 120;
/** A column is as wide as its first values, up to so many characters. */
const COLUMN_CHARACTERS = 36;
const CHARACTER_PX = 7.8;
const PADDING_PX = 26;
const NUMBER_TYPES: ReadonlySet<string> = new Set(["int", "long", "double", "decimal"]);

export interface TableColumn {
  readonly widthPx: number;
  readonly isNumber: boolean;
}

/** Adds the fields that have no column yet. The others keep their place and their width, so that scrolling moves nothing sideways. */
export function addColumns(columns: Map<string, TableColumn>, rows: readonly Row[]): void {
  for (const { value: document } of rows) {
    for (const [name, first] of entriesOf(document)) {
      if (columns.has(name) || columns.size >= COLUMNS_MAX) continue;
      const lengths = rows.map(({ value }) => cellText(memberOf(value, name)).length + 2);
      const length = Math.min(COLUMN_CHARACTERS, Math.max(8, name.length + 2, ...lengths));
      columns.set(name, {
        widthPx: Math.ceil(length * CHARACTER_PX) + PADDING_PX,
        isNumber: NUMBER_TYPES.has(bsonTypeOf(first)),
      });
    }
  }
}

export interface DocumentsViewProps {
  readonly documents: DocumentWindow;
  readonly onOpen: (row: Row) => void;
}

interface DocumentTableProps extends DocumentsViewProps {
  readonly columns: ReadonlyMap<string, TableColumn>;
  readonly sort: AnyDocument | undefined;
}

export function DocumentTable({ documents, columns, sort, onOpen }: DocumentTableProps): VNode {
  const { rowCount } = documents;
  const numberPx = Math.ceil(Math.max(2, formatCount(rowCount).length) * CHARACTER_PX) + PADDING_PX;
  const rowAt = (index: number): VirtualRow => {
    const row = documents.at(index);
    const cells = [
      <td key="#" class="row-number">
        {formatCount(index + 1)}
      </td>,
      ...[...columns.keys()].map((name, at) => (
        <Cell key={at} value={row && memberOf(row.value, name)} />
      )),
      <td key="rest" />,
    ];
    if (row === undefined) return { cells };
    const onKey = ({ key }: KeyboardEvent): boolean => {
      if (key === "Enter") onOpen(row);
      return key === "Enter";
    };
    return { cells, onClick: () => onOpen(row), onKey };
  };
  return (
    <VirtualRows
      label="Documents"
      role="grid"
      rowCount={rowCount}
      widthPx={[...columns.values()].reduce((sum, { widthPx }) => sum + widthPx, numberPx)}
      rowAt={rowAt}
      onVisible={useCallback((first, last) => documents.show(first, last), [documents])}
      head={[
        <th key="#" class="row-number" style={{ width: `${numberPx}px` }}>
          #
        </th>,
        ...[...columns].map(([name, column], at) => (
          <Heading
            key={at}
            name={name}
            column={column}
            order={Number(sort && memberOf(sort, name))}
          />
        )),
        <td key="rest" />,
      ]}
    />
  );
}

/** A click sorts upwards, the next one downwards, and the third one not at all. */
function Heading({
  name,
  column,
  order,
}: {
  name: string;
  column: TableColumn;
  order: number;
}): VNode {
  const next = order < 0 ? undefined : `{${printName(name)}: ${order > 0 ? -1 : 1}}`;
  const direction = order > 0 ? "ascending" : order < 0 ? "descending" : undefined;
  return (
    <th
      class={column.isNumber ? "number" : undefined}
      style={{ width: `${column.widthPx}px` }}
      aria-sort={direction}
    >
      <button
        type="button"
        title={`Sort by ${name.slice(0, CELL_CHARACTERS)}`}
        onClick={() => changeQuery({ sort: next })}
      >
        <span>{name.slice(0, CELL_CHARACTERS)}</span>
        {direction && <Icon name={order > 0 ? "up" : "down"} />}
      </button>
    </th>
  );
}

function Cell({ value }: { readonly value: DocumentValue | undefined }): VNode {
  if (value === undefined) return <td />;
  const type = bsonTypeOf(value);
  return (
    <td
      class={NUMBER_TYPES.has(type) ? "number" : undefined}
      title={`${type}: ${preview(value, CELL_CHARACTERS)}`}
    >
      <span class={type === "string" ? "cell-text" : `value of-${type}`}>{cellText(value)}</span>
    </td>
  );
}

/** The colour and the tooltip tell the type, so the text goes without quotes or a constructor. */
function cellText(value: DocumentValue | undefined): string {
  if (value === undefined) return "";
  if (typeof value === "string") return value === "" ? '""' : value.slice(0, CELL_CHARACTERS);
  if (isDate(value)) return value.toISOString().replace(".000Z", "Z");
  return preview(value, CELL_CHARACTERS).replace(
    /^(?:ObjectId|Long|Decimal128|UUID)\("(.*)"\)$/,
    "$1",
  );
}
