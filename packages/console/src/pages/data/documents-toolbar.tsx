import { type VNode } from "preact";
import { changeQuery } from "../../app/route.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button, type ButtonProps } from "../../ui/button.tsx";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import type { DocumentTask } from "./document-dialogs.tsx";
import { type DocumentWindow } from "./document-window.ts";

interface ToolbarProps {
  readonly documents: DocumentWindow;
  readonly selectedCount: number;
  /** Whether rows are being read for the selection. No action starts meanwhile, because it would miss them. */
  readonly isSelecting: boolean;
  /** What the last write has done. */
  readonly outcome: string | undefined;
  readonly isTree: boolean;
  readonly isFiltered: boolean;
  readonly isPast: boolean;
  readonly isReadOnly: boolean;
  readonly onTask: (task: DocumentTask) => void;
}

/** The count, and the actions. They apply to the selected rows, or without a selection to all that the filter matches. */
export function DocumentsToolbar(props: ToolbarProps): VNode {
  const { documents, selectedCount, isTree, isPast, isReadOnly, onTask } = props;
  const scope = selectedCount > 0 ? "selected" : props.isFiltered ? "matches" : "all";
  const start = (type: Exclude<DocumentTask["type"], "open">) => () =>
    props.isSelecting || onTask({ type });
  return (
    <div class="row">
      <Status {...props} />
      <div class="row">
        <div class="switch" role="group" aria-label="View">
          <Tool
            icon="table"
            label="Table"
            aria-pressed={!isTree}
            onClick={() => changeQuery({ view: undefined })}
          />
          <Tool
            icon="list"
            label="Tree"
            aria-pressed={isTree}
            onClick={() => changeQuery({ view: "tree" })}
          />
        </div>
        <Button isSmall icon="copy" label="Copy as TypeScript" onClick={start("code")} />
        <Tool icon="download" label="Export" onClick={start("export")} />
        {isReadOnly ? (
          <Badge>read-only</Badge>
        ) : isPast ? (
          <Button isSmall disabled={documents.rowCount === 0} onClick={start("putBack")}>
            Put back {scope}
          </Button>
        ) : (
          <>
            {documents.rowCount > 0 && (
              <>
                <Tool icon="edit" label={`Update ${scope}`} onClick={start("update")} />
                <Tool icon="trash" label={`Delete ${scope}`} onClick={start("delete")} />
              </>
            )}
            <Button isSmall icon="plus" onClick={start("insert")}>
              Insert
            </Button>
          </>
        )}
      </div>
    </div>
  );
}

/** A button that shows only its icon in a narrow window. */
function Tool(props: ButtonProps): VNode {
  return (
    <Button isSmall {...props}>
      <span class="tool-title">{props.label}</span>
    </Button>
  );
}

function Status({ documents, selectedCount, isSelecting, outcome }: ToolbarProps): VNode {
  const isBusy = documents.isLoading || documents.isCounting;
  return (
    <div class="row grow">
      <span role="status" class="result-count">
        {countText(documents)}
      </span>
      <Button
        isSmall
        kind="quiet"
        icon="refresh"
        label="Refresh"
        isBusy={isBusy}
        onClick={() => documents.refresh()}
      />
      <span role="status" class="row">
        {isSelecting ? (
          <Badge>Selecting…</Badge>
        ) : (
          selectedCount > 0 && <Badge kind="accent">{formatCount(selectedCount)} selected</Badge>
        )}
        {outcome !== undefined && <Badge kind="success">{outcome}</Badge>}
      </span>
      {isBusy && (
        <Button isSmall class="appears-late" icon="stop" onClick={() => documents.cancel()}>
          Cancel
        </Button>
      )}
    </div>
  );
}

export function countText({ total, knownCount, isLoading }: DocumentWindow): string {
  if (total !== undefined) return formatDocuments(total);
  if (knownCount > 0) return `At least ${formatDocuments(knownCount)}`;
  return isLoading ? "Searching…" : "";
}
