import { type DocumentValue, memberOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { type CollectionOptions } from "../../api/collection-options.ts";
import { type CollectionName } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { useUnsavedWork } from "../../app/unsaved-work.ts";
import { Button } from "../../ui/button.tsx";
import { useModal } from "../../ui/dialog.tsx";
import { SelectField } from "../../ui/field.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { DRAFT_TYPES, type Draft, draftOf, readDraft } from "../../values/cell-draft.ts";
import { preview, printName } from "../../values/print-value.ts";
import { type ChosenCell } from "./document-table.tsx";
import { readExisting, saveField } from "./save-field.ts";
import { type Stored, Writer, storedRow } from "./stored.ts";

const MARGIN_PX = 8;

interface CellEditorProps {
  readonly name: CollectionName;
  readonly options: CollectionOptions;
  readonly cell: ChosenCell;
  /** Called when the rows are out of date. */
  readonly onChange: (outcome?: string) => void;
  readonly onClose: () => void;
}

/** Edits one field, on top of its cell. It is no part of the table, whose rows are replaced when they scroll or are read again. */
export function CellEditor(props: CellEditorProps): VNode {
  const { name, options, cell, onClose } = props;
  const api = useApi();
  const [stored] = useState(() => storedRow(new Writer(api), name, cell.row.value, options));
  const [isDirty, setDirty] = useState(false);
  useUnsavedWork(isDirty && "Your change of the cell is not saved.");
  const element = useModal();
  useLayoutEffect(() => keepOver(element.current!, cell.box), []);
  // A row that was shortened may lack a part of the value, and saving that would lose the rest.
  const whole = useLoad(async () => (cell.row.isCut ? readExisting(stored) : cell.row), []);
  return (
    <dialog
      ref={element}
      class="cell-editor"
      aria-label={`Edit ${cell.field}`}
      onClose={(event) => event.currentTarget.isConnected && onClose()}
      onInput={() => setDirty(true)}
      onClick={(event) => event.target === event.currentTarget && !isDirty && onClose()}
    >
      <Loaded load={cell.row.isCut ? whole : { ...whole, value: cell.row }}>
        {({ value }) => <CellForm {...props} stored={stored} first={memberOf(value, cell.field)} />}
      </Loaded>
    </dialog>
  );
}

/** Keeps the editor over its cell and within the window, until the result is called. */
function keepOver(editor: HTMLElement, cell: DOMRect): () => void {
  const page = document.documentElement;
  const place = (): void => {
    const left = Math.min(cell.left, page.clientWidth - editor.offsetWidth) - MARGIN_PX;
    const top = Math.min(cell.top, page.clientHeight - editor.offsetHeight) - MARGIN_PX;
    editor.style.left = `${Math.max(MARGIN_PX, left)}px`;
    editor.style.top = `${Math.max(MARGIN_PX, top)}px`;
  };
  const observer = new ResizeObserver(place);
  for (const each of [editor, page]) observer.observe(each);
  return () => observer.disconnect();
}

interface CellFormProps extends CellEditorProps {
  readonly stored: Stored;
  readonly first: DocumentValue | undefined;
}

function CellForm({ cell, stored, first, onChange, onClose }: CellFormProps): VNode {
  const [initial] = useState(() => draftOf(first, cell.columnType));
  const [draft, setDraft] = useState(initial);
  const [conflict, setConflict] = useState<{ readonly theirs: DocumentValue | undefined }>();
  const before = conflict === undefined ? first : conflict.theirs;
  const save = useAction(async (_api, typed: Draft | undefined) => {
    if (typed === initial && conflict === undefined) return onClose();
    const after = typed && readDraft(typed);
    const outcome = await saveField(stored, { field: cell.field, before, after });
    onChange(outcome.type === "saved" ? "Saved." : undefined);
    return outcome.type === "saved" ? onClose() : setConflict(outcome);
  });
  return (
    <div class="stack">
      <DraftText
        draft={draft}
        onDraft={setDraft}
        // A second Enter must not overwrite a change before the user has read of it.
        onEnter={() => conflict === undefined && save.run(draft)}
      />
      <small class="cell-name">
        {printName(cell.field)} of {preview(memberOf(cell.row.value, "_id")!, 40)}
      </small>
      {conflict !== undefined && (
        <Notice kind="danger">
          Nothing was saved, because another client has{" "}
          {before === undefined
            ? "removed this field."
            : `changed this field to ${preview(before, 200)}.`}
        </Notice>
      )}
      <ErrorNotice error={save.error} />
      <div class="row">
        <SelectField
          isLabelHidden
          label="Type"
          options={DRAFT_TYPES}
          value={draft.type}
          onValue={(type) => setDraft({ ...draft, type })}
        />
        {before !== undefined && (
          <Button
            isSmall
            kind="quiet"
            icon="trash"
            label="Remove the field"
            onClick={() => save.run(undefined)}
          />
        )}
        <Button isSmall onClick={onClose}>
          Cancel
        </Button>
        <Button
          isSmall
          kind={conflict === undefined ? "primary" : "danger"}
          isBusy={save.isBusy}
          onClick={({ detail: clicks }) => clicks < 2 && save.run(draft)}
        >
          {conflict === undefined ? "Save" : "Overwrite"}
        </Button>
      </div>
    </div>
  );
}

function DraftText(props: {
  draft: Draft;
  onDraft: (draft: Draft) => void;
  onEnter: () => void;
}): VNode {
  const { type, text } = props.draft;
  const element = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => {
    element.current!.focus();
    element.current!.select();
  }, []);
  const onKey = (event: KeyboardEvent): void => {
    if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    props.onEnter();
  };
  return (
    <textarea
      ref={element}
      class={type === "string" ? undefined : "mono"}
      aria-label="Value"
      placeholder={type === "any" ? 'such as null, "text" or [1, 2]' : undefined}
      autocapitalize="off"
      spellcheck={false}
      value={text}
      onInput={(event) => props.onDraft({ type, text: event.currentTarget.value })}
      onKeyDown={onKey}
    />
  );
}
