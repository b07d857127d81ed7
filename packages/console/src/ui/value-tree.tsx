import { type DocumentValue, bsonTypeOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useId, useMemo, useState } from "preact/hooks";
import { preview, printName } from "../values/print-value.ts";
import { type Openings, type TreeLine, hasParts, linesOf } from "../values/tree-lines.ts";
import { foldedVector } from "../values/vectors.ts";
import { Icon } from "./icon.tsx";

const LINE_CHARACTERS = 200;
/** Of a text that is a leaf. The editor shows all of it. */
const LEAF_CHARACTERS = 2000;

export interface ValueTreeProps {
  readonly label: string;
  readonly value: DocumentValue;
  /** How many levels of branches are open at first. Default: none. */
  readonly openLevels?: number;
}

/** An exact value of any size. It has one stop of the Tab key; the arrow keys move in it, and open and close its branches. */
export function ValueTree({ label, value, openLevels }: ValueTreeProps): VNode {
  const [openings, setOpenings] = useState<Openings>(new Map());
  const [chosen, setChosen] = useState(0);
  const id = useId();
  const lines = useMemo(() => linesOf(value, openings, openLevels), [value, openings, openLevels]);
  if (!hasParts(value))
    return (
      <div class="value-tree">
        <Value value={value} charactersMax={LEAF_CHARACTERS} />
      </div>
    );
  const active = Math.min(chosen, lines.length - 1);
  const toggle = (at: number): void => {
    const change = lines[at]!.toggle;
    setChosen(at);
    if (change !== undefined) setOpenings(new Map(openings).set(...change));
  };
  const onKey = (event: KeyboardEvent): void => {
    const to = { ArrowUp: active - 1, ArrowDown: active + 1, Home: 0, End: lines.length - 1 }[
      event.key
    ];
    if (to !== undefined && lines[to] !== undefined) {
      setChosen(to);
      document.getElementById(`${id}-${to}`)?.scrollIntoView({ block: "nearest" });
    } else if (togglesBranch(event, lines[active]!.isOpen)) toggle(active);
    else return;
    event.preventDefault();
  };
  return (
    <div
      class="value-tree"
      role="tree"
      aria-label={label}
      aria-activedescendant={`${id}-${active}`}
      tabIndex={0}
      onKeyDown={onKey}
    >
      {lines.map((line, at) => (
        <div
          key={line.id}
          id={`${id}-${at}`}
          role="treeitem"
          aria-level={line.level}
          aria-expanded={line.isOpen}
          data-active={at === active}
          onClick={() => toggle(at)}
        >
          <Line line={line} indent={line.level - 1} />
        </div>
      ))}
    </div>
  );
}

export function togglesBranch(
  { key, altKey }: KeyboardEvent,
  isOpen: boolean | undefined,
): boolean {
  if (altKey) return false;
  return key === " " || key === "Enter" || key === (isOpen === true ? "ArrowLeft" : "ArrowRight");
}

/** The content of one line of a tree. */
export function Line({
  line,
  indent,
}: {
  readonly line: TreeLine;
  readonly indent: number;
}): VNode {
  const { name, value, isOpen } = line;
  return (
    <span
      class="tree-line"
      style={{ paddingLeft: `${18 * indent}px` }}
      data-branch={isOpen !== undefined}
    >
      <span class="tree-arrow">
        {isOpen !== undefined && <Icon name={isOpen ? "down" : "right"} />}
      </span>
      {value === undefined ? (
        <span class="tree-more">{name}</span>
      ) : (
        <>
          <span class="tree-text">
            <span class="tree-name">
              {typeof name === "string" ? printName(name.slice(0, LINE_CHARACTERS)) : name}:{" "}
            </span>
            {isOpen !== true && (
              <Value
                value={value}
                charactersMax={isOpen === false ? LINE_CHARACTERS : LEAF_CHARACTERS}
              />
            )}
          </span>
          <span class="tree-type">
            {Array.isArray(value) ? `array of ${value.length}` : bsonTypeOf(value)}
          </span>
        </>
      )}
    </span>
  );
}

/** The beginning of a value on one line, in the colour of its type. */
export function Value(props: {
  readonly value: DocumentValue;
  readonly charactersMax?: number;
}): VNode {
  const { value, charactersMax = LINE_CHARACTERS } = props;
  const text = foldedVector(value) ?? preview(value, charactersMax);
  return <span class={`value of-${bsonTypeOf(value)}`}>{text}</span>;
}
