import { type AnyDocument } from "@kvs/codec";
import { type VNode } from "preact";
import { isApiError } from "../../api/api-error.ts";
import { Button } from "../../ui/button.tsx";
import { CheckField, SelectField } from "../../ui/field.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { FILTER_OPERATORS, type Fields } from "../../values/completions.ts";
import { counted } from "./explanation.ts";
import { Running } from "./running.tsx";
import { EXPRESSION_OPERATORS, type Reading, STAGE_KINDS, type Stage } from "./stages.ts";
import { type Previews } from "./use-previews.ts";

interface StageCardProps {
  readonly stage: Stage;
  /** From 0. */
  readonly at: number;
  readonly count: number;
  /** Absent until the user pauses after adding the stage. */
  readonly reading: Reading | undefined;
  readonly previews: Previews;
  /** Those of its input. */
  readonly fields: Fields | undefined;
  readonly onChange: (change: Partial<Stage>) => void;
  readonly onMove: (to: number) => void;
  readonly onRemove: () => void;
  readonly onStop: () => void;
}

export function StageCard(props: StageCardProps): VNode {
  const { stage, at, count, onChange, onMove } = props;
  const title = `Stage ${at + 1}`;
  const [summary, example = ""] = STAGE_KINDS.get(stage.name) ?? [];
  // The buttons at the ends stay enabled, because a disabled one would lose the focus.
  const mover = (to: number, direction: "up" | "down"): VNode => (
    <Button
      isSmall
      kind="quiet"
      icon={direction}
      label={`Move ${direction}`}
      aria-disabled={to < 0 || to >= count}
      onClick={() => to >= 0 && to < count && onMove(to)}
    />
  );
  return (
    <section class={stage.isOff ? "card stage off" : "card stage"} aria-label={title}>
      <div class="row stage-head">
        <h2>{title}</h2>
        <SelectField
          isLabelHidden
          label="Kind"
          options={[...new Set([...STAGE_KINDS.keys(), stage.name])]}
          value={stage.name}
          onValue={(name) => onChange({ name })}
        />
        <span class="muted grow">{summary}</span>
        <CheckField
          label="On"
          value={!stage.isOff}
          onValue={(isOn) => onChange({ isOff: !isOn })}
        />
        {mover(at - 1, "up")}
        {mover(at + 1, "down")}
        <Button isSmall kind="quiet" icon="trash" label="Remove" onClick={props.onRemove} />
      </div>
      <ValueEditor
        key={stage.name}
        label="Operand"
        placeholder={example}
        fields={props.fields}
        operators={stage.name === "$match" ? FILTER_OPERATORS : EXPRESSION_OPERATORS}
        value={stage.text}
        onValue={(text) => onChange({ text })}
      />
      <div class="stack stage-output">
        <Output {...props} />
      </div>
    </section>
  );
}

const WITHOUT_OUTPUT = {
  off: "This stage is switched off.",
  empty: "Enter the stage's operand. Empty stages are skipped.",
  blocked: "Output appears here when previews are on and the earlier stages have no errors.",
} as const;

function Output({ reading = { type: "empty" }, previews, onStop }: StageCardProps): VNode {
  if (reading.type === "wrong") return <ErrorNotice error={reading.error} />;
  if (reading.type === "writes")
    return (
      <Notice>
        This stage writes to {reading.target} when you press Run. A preview never writes.
      </Notice>
    );
  if (reading.type !== "reads") return <p class="muted">{WITHOUT_OUTPUT[reading.type]}</p>;
  if (previews.running === reading.key) return <Running onStop={onStop} />;
  const preview = previews.known.get(reading.key);
  if (preview === undefined) return <p class="muted">{WITHOUT_OUTPUT.blocked}</p>;
  if (preview.type === "failed") {
    return isApiError(preview.error, "QUERY_TIME_LIMIT") ? (
      <Notice kind="warning">
        The preview timed out. Start the pipeline with $match or $limit, or press Run.
      </Notice>
    ) : (
      <ErrorNotice error={preview.error} />
    );
  }
  const { documents, hasMore } = preview;
  return (
    <>
      <small>
        Output: {hasMore && "the first "}
        {counted(documents.length, "document")}
      </small>
      <DocumentCards documents={documents} />
    </>
  );
}

export function DocumentCards({
  documents,
}: {
  readonly documents: readonly AnyDocument[];
}): VNode {
  return (
    <div class="document-cards">
      {documents.map((document, at) => (
        <ValueTree key={at} label={`Document ${at + 1}`} value={document} />
      ))}
    </div>
  );
}
