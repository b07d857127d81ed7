import { type VNode } from "preact";
import { formatCount } from "../../ui/format.ts";
import { type Change } from "../../values/changes.ts";
import { preview } from "../../values/print-value.ts";

const CHANGES_SHOWN = 200;
const VALUE_CHARACTERS = 600;
/** Of two long texts, so many of the characters before their first difference are shown. */
const CONTEXT_CHARACTERS = 60;

/** A line for each value that goes, and one for each that comes. */
export function Difference({
  label,
  changes,
}: {
  readonly label: string;
  readonly changes: readonly Change[];
}): VNode {
  return (
    <div class="difference" role="group" aria-label={label}>
      <h3>{label}</h3>
      {changes.length === 0 && <p class="muted">No differences.</p>}
      {changes.slice(0, CHANGES_SHOWN).map((change, at) => {
        const name = [...change.path, ...(change.isOrder ? ["(order of the fields)"] : [])]
          .join(".")
          .slice(0, VALUE_CHARACTERS);
        const [before, after] = textsOf(change).map(
          (text) => text && (name === "" ? text : `${name}: ${text}`),
        );
        return (
          <div key={at}>
            {before !== undefined && <del>{before}</del>}
            {after !== undefined && <ins>{after}</ins>}
          </div>
        );
      })}
      {changes.length > CHANGES_SHOWN && (
        <p class="muted">
          {formatCount(changes.length - CHANGES_SHOWN)} more changes are not shown.
        </p>
      )}
    </div>
  );
}

function textsOf({ before, after }: Change): (string | undefined)[] {
  let same = 0;
  if (typeof before === "string" && typeof after === "string")
    while (same < before.length && before[same] === after[same]) same++;
  const from = same > VALUE_CHARACTERS / 2 ? same - CONTEXT_CHARACTERS : 0;
  return [before, after].map((value) => {
    if (value === undefined) return undefined;
    return from === 0
      ? preview(value, VALUE_CHARACTERS)
      : `…${preview((value as string).slice(from), VALUE_CHARACTERS)}`;
  });
}
