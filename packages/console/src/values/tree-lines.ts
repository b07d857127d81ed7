/** A value as the lines of a tree, of which only the open branches are walked. */
import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import { isVector } from "./vectors.ts";

/** A branch shows so many of its parts at first, and so many more at each request. */
const PARTS_STEP = 100;

/** By the `id` of a line: how many parts of its branch are shown. 0 is a closed branch. */
export type Openings = ReadonlyMap<string, number>;

export interface TreeLine {
  readonly id: string;
  /** 1 for the parts of the outermost value. */
  readonly level: number;
  readonly name: string | number;
  /** Absent in the line that stands for the parts which are not shown. */
  readonly value: DocumentValue | undefined;
  /** Absent if the value has no parts. */
  readonly isOpen: boolean | undefined;
  /** The entry of `Openings` that a click on the line sets. */
  readonly toggle: readonly [id: string, count: number] | undefined;
}

/** @param openLevels The levels whose branches are open unless `openings` closes them. Vectors begin closed. */
export function linesOf(root: DocumentValue, openings: Openings, openLevels = 0): TreeLine[] {
  const lines: TreeLine[] = [];
  const addParts = (value: DocumentValue, parent: string, level: number, shown: number): void => {
    const isList = Array.isArray(value);
    const all: readonly unknown[] = isList ? value : entriesOf(value as never);
    for (const [at, part] of all.slice(0, shown).entries()) {
      const [name, each] = (isList ? [at, part] : part) as [string | number, DocumentValue];
      const id = `${parent}/${at}`;
      if (!hasParts(each)) {
        lines.push({ id, level, name, value: each, isOpen: undefined, toggle: undefined });
        continue;
      }
      const count = openings.get(id) ?? (level <= openLevels && !isVector(each) ? PARTS_STEP : 0);
      lines.push({
        id,
        level,
        name,
        value: each,
        isOpen: count > 0,
        toggle: [id, count > 0 ? 0 : PARTS_STEP],
      });
      if (count > 0) addParts(each, id, level + 1, count);
    }
    if (all.length <= shown) return;
    const name = `Show more (${(all.length - shown).toLocaleString("en")} left)`;
    lines.push({
      id: `${parent}/more`,
      level,
      name,
      value: undefined,
      isOpen: undefined,
      toggle: [parent, shown + PARTS_STEP],
    });
  };
  if (hasParts(root)) addParts(root, "", 1, openings.get("") ?? PARTS_STEP);
  return lines;
}

export function hasParts(value: DocumentValue): boolean {
  return Array.isArray(value) ? value.length > 0 : isDocument(value) && entriesOf(value).length > 0;
}
