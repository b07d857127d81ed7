import { type AnyDocument, type BsonType, bsonTypeOf, memberOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useCallback, useRef, useState } from "preact/hooks";
import { changeQuery } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { Icon } from "../../ui/icon.tsx";
import { NUMBER_TYPES } from "../../values/numbers.ts";
import { preview, printName } from "../../values/print-value.ts";
import { type DocumentWindow, type Row } from "./document-window.ts";
import { type PlacedRow, type RowSelection } from "./row-selection.ts";
import { CELL_CHARACTERS, type TableColumn, cellText, fitColumns } from "./table-columns.ts";
import { type VirtualRow, VirtualRows } from "./virtual-rows.tsx";

const CONTROLS_PX = 54;
const NOTE_PX = 78;

export interface DocumentsViewProps {
  readonly documents: DocumentWindow;
  readonly onOpen: (row: Row) => void;
}

export interface ChosenCell {
  readonly row: Row;
  readonly field: string;
  readonly columnType: BsonType;
  /** Where the cell is in the window. */
  readonly box: DOMRect;
}

export interface DocumentTableProps extends DocumentsViewProps {
  readonly columns: ReadonlyMap<string, TableColumn>;
  readonly sort: AnyDocument | undefined;
  /** The heading above the notes of the rows, if they have any. */
  readonly noteTitle?: string | undefined;
  /** Absent if rows cannot be selected. */
  readonly selection?: RowSelection | undefined;
  /** `next` makes the new selection. It may have to read rows first, and it may fail. */
  readonly onSelection?: (next: () => RowSelection | Promise<RowSelection>) => void;
  /** A cell that cannot be edited opens its document instead. */
  readonly canEdit?: (field: string) => boolean;
  readonly onEdit?: (cell: ChosenCell) => void;
}

/** A row for each document, and a column for each field. The arrow keys move from cell to cell. */
export function DocumentTable(props: DocumentTableProps): VNode {
  const { documents, sort, noteTitle, selection } = props;
  const [roomPx, setRoom] = useState(0);
  const [activeColumn, setActiveColumn] = useState(0);
  const { toggle, toggleAll } = useToggles(props);
  const fixedPx = CONTROLS_PX + (noteTitle === undefined ? 0 : NOTE_PX);
  const widths = fitColumns([...props.columns.values()], roomPx - fixedPx);
  const fitted = Array.from(props.columns, ([name, column], at) => ({
    ...column,
    name,
    widthPx: widths[at]!,
  }));
  const grid = { ...props, fitted, activeColumn, setActiveColumn, toggle, toggleAll };
  const selectedCount = selection?.rows.length ?? 0;
  return (
    <VirtualRows
      label="Documents"
      role="grid"
      rowCount={documents.rowCount}
      widthPx={widths.reduce((sum, width) => sum + width, fixedPx)}
      activeColumn={fitted.length > 0 ? activeColumn : undefined}
      canSelect={selection !== undefined}
      rowAt={(index, id) => rowOf(grid, index, id)}
      onRoom={setRoom}
      onVisible={useCallback((first, last) => documents.show(first, last), [documents])}
      head={
        <>
          <th class="row-controls" style={{ width: `${CONTROLS_PX}px` }}>
            <span class="unseen">Row</span>
            {selection !== undefined && (
              <input
                type="checkbox"
                aria-label="Select the loaded rows"
                checked={selectedCount > 0}
                indeterminate={selectedCount > 0 && selectedCount < documents.rowCount}
                onClick={toggleAll}
              />
            )}
          </th>
          {noteTitle !== undefined && <th style={{ width: `${NOTE_PX}px` }}>{noteTitle}</th>}
          {fitted.map((column, at) => (
            <Heading key={at} column={column} order={Number(sort && memberOf(sort, column.name))} />
          ))}
        </>
      }
    />
  );
}

interface FittedColumn extends TableColumn {
  readonly name: string;
  readonly widthPx: number;
}

interface Toggles {
  /** With `isRange`, the rows since the one that was toggled last go along. */
  readonly toggle: (index: number, isRange: boolean) => void;
  readonly toggleAll: () => void;
}

interface Grid extends DocumentTableProps, Toggles {
  readonly fitted: readonly FittedColumn[];
  readonly activeColumn: number;
  readonly setActiveColumn: (at: number) => void;
}

function useToggles({ documents, selection, onSelection }: DocumentTableProps): Toggles {
  const last = useRef<PlacedRow | undefined>(undefined);
  return {
    toggle(index, isRange) {
      if (selection === undefined) return;
      const from = isRange ? last.current : undefined;
      const to = (last.current = { index, row: documents.at(index)! });
      onSelection?.(() =>
        from === undefined
          ? selection.with([to.row], !selection.has(to.row))
          : selection.withRange(documents, from, to),
      );
    },
    toggleAll() {
      if (selection === undefined) return;
      const isEmpty = selection.rows.length === 0;
      onSelection?.(() => selection.with(isEmpty ? documents.loaded() : selection.rows, isEmpty));
    },
  };
}

function rowOf(grid: Grid, index: number, id: string): VirtualRow {
  const { fitted, activeColumn } = grid;
  const row = grid.documents.at(index);
  const elementAt = (at: number): HTMLElement => document.getElementById(`${id}-${at}`)!;
  const canEdit = (at: number): boolean =>
    at in fitted && grid.canEdit?.(fitted[at]!.name) === true;
  const enter = (at: number): void => {
    if (row === undefined) return;
    if (!canEdit(at)) return grid.onOpen(row);
    const { name: field, type: columnType } = fitted[at]!;
    grid.onEdit?.({ row, field, columnType, box: elementAt(at).getBoundingClientRect() });
  };
  const click = (at: number, event: MouseEvent): void => {
    grid.setActiveColumn(at);
    // A double tap zooms the page, so a finger needs only one.
    const isEdit = event.detail > 1 || (event as PointerEvent).pointerType === "touch";
    if (canEdit(at) ? isEdit : getSelection()?.isCollapsed !== false) enter(at);
  };
  const cells = (
    <>
      <td class="row-controls">{row && <RowControls grid={grid} row={row} index={index} />}</td>
      {grid.noteTitle !== undefined && <td data-note={row?.note}>{row?.note}</td>}
      {fitted.map((column, at) => (
        <Cell
          key={at}
          row={row}
          column={column}
          id={`${id}-${at}`}
          isActive={at === activeColumn}
          isReadOnly={!canEdit(at)}
          onClick={(event) => click(at, event)}
        />
      ))}
    </>
  );
  if (row === undefined) return { cells, isLoading: true };
  const onKey = ({ key, shiftKey, ctrlKey, metaKey, altKey }: KeyboardEvent): boolean => {
    const isShortcut = ctrlKey || metaKey || altKey;
    const to = { ArrowLeft: activeColumn - 1, ArrowRight: activeColumn + 1 }[key];
    if (to !== undefined && to in fitted && !isShortcut) {
      grid.setActiveColumn(to);
      elementAt(to).scrollIntoView({ block: "nearest", inline: "nearest" });
    } else if (key === "Enter" && shiftKey) grid.onOpen(row);
    else if (["Enter", "F2"].includes(key)) enter(activeColumn);
    else if (key === " ") grid.toggle(index, shiftKey);
    else if (key === "a" && isShortcut) grid.toggleAll();
    else return false;
    return true;
  };
  return { cells, isSelected: grid.selection?.has(row), onKey };
}

function RowControls({ grid, row, index }: { grid: Grid; row: Row; index: number }): VNode {
  return (
    <>
      {grid.selection !== undefined && (
        <input
          type="checkbox"
          aria-label={`Select row ${index + 1}`}
          tabIndex={-1}
          checked={grid.selection.has(row)}
          onClick={(event) => grid.toggle(index, event.shiftKey)}
        />
      )}
      <Button
        isSmall
        kind="quiet"
        icon="expand"
        label={`Open row ${index + 1}`}
        tabIndex={-1}
        onClick={() => grid.onOpen(row)}
      />
    </>
  );
}

/** A click sorts upwards, the next one downwards, and the third one not at all. */
function Heading({ column, order }: { column: FittedColumn; order: number }): VNode {
  const { name, type, widthPx } = column;
  const next = order < 0 ? undefined : `{${printName(name)}: ${order > 0 ? -1 : 1}}`;
  const direction = order > 0 ? "ascending" : order < 0 ? "descending" : undefined;
  const title = name.trim() === "" ? printName(name) : name.slice(0, CELL_CHARACTERS);
  return (
    <th
      class={NUMBER_TYPES.has(type) ? "number" : undefined}
      style={{ width: `${widthPx}px` }}
      aria-sort={direction}
    >
      <button type="button" title={`Sort by ${title}`} onClick={() => changeQuery({ sort: next })}>
        <span>{title}</span>
        {direction && <Icon name={order > 0 ? "up" : "down"} />}
      </button>
    </th>
  );
}

interface CellProps {
  readonly row: Row | undefined;
  readonly column: FittedColumn;
  readonly id: string;
  readonly isActive: boolean;
  readonly isReadOnly: boolean;
  readonly onClick: (event: MouseEvent) => void;
}

function Cell({ row, column, id, isActive, isReadOnly, onClick }: CellProps): VNode {
  const { name, widthPx, wantedPx } = column;
  const common = { id, onClick, "data-active": isActive, "aria-readonly": isReadOnly };
  const value = row && memberOf(row.value, name);
  if (value === undefined) return <td {...common} />;
  const type = bsonTypeOf(value);
  return (
    <td
      {...common}
      class={NUMBER_TYPES.has(type) ? "number" : name === "_id" ? "id" : undefined}
      title={`${type}: ${preview(value, CELL_CHARACTERS)}`}
    >
      <span class={type === "string" ? "cell-text" : `value of-${type}`}>
        {cellText(row!, name, widthPx < wantedPx)}
      </span>
    </td>
  );
}

/** Makes a function that gives the width of a text in the font of the cells, whose digits are all as wide as a zero. */
export function cellMeasure(): (text: string) => number {
  const context = document.createElement("canvas").getContext("2d")!;
  const rootPx = Number.parseFloat(getComputedStyle(document.documentElement).fontSize);
  context.font = `${0.8 * rootPx}px ${getComputedStyle(document.body).fontFamily}`;
  return (text) => context.measureText(text.replaceAll(/\d/g, "0")).width;
}
