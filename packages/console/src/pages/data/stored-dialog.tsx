/**
 * Shows, edits and deletes one document or the value of one key.
 *
 *   view ─▶ edit ─▶ review ─▶ saved, or a conflict: the review again, with the other writer's changes merged in
 *     └───▶ delete
 */
import { type DocumentValue } from "@kvs/codec";
import { type ComponentChildren, type VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { DraftDialog, focus } from "../../ui/dialog.tsx";
import { Loading } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { changesOf, merge } from "../../values/changes.ts";
import { printValue } from "../../values/print-value.ts";
import { readValue } from "../../values/read-value.ts";
import { Difference } from "./difference.tsx";
import { type Stored, type Versioned } from "./stored.ts";

export interface StoredDialogProps {
  readonly title: string;
  readonly noun: "document" | "key";
  readonly stored: Stored;
  /** What a list has of it. It is shown if the value cannot be read by its id. */
  readonly listed?: DocumentValue;
  readonly isReadOnly?: boolean;
  /** Further fields of the editor. */
  readonly children?: ComponentChildren;
  /** Whether those fields have been changed. */
  readonly isDirty?: boolean;
  /** Says what else is known of the stored value. */
  readonly describe?: (found: Versioned) => string;
  /** Says what else a save does to the stored value. @throws {Error} if a further field is invalid. */
  readonly describeSave?: (base: Versioned | undefined) => string;
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function StoredDialog(props: StoredDialogProps): VNode {
  const { title, noun, stored, listed, onClose } = props;
  const load = useLoad((_api, signal) => stored.read(signal), []);
  const [mode, setMode] = useState<"view" | "edit" | "delete">("view");
  const [isDirty, setDirty] = useState(false);
  const found = load.value;
  const done = (): void => {
    props.onChange();
    onClose();
  };
  const remove = useAction(async () => {
    await stored.remove(found!).catch((error: unknown) => {
      if (!isApiError(error, "VERSION_MISMATCH", "HTTP_NOT_FOUND")) throw error;
      load.reload();
      throw new Error(
        `nothing was deleted, because another client has changed the ${noun}; review it and try again`,
      );
    });
    done();
  });
  return (
    <DraftDialog isWide title={title} isDirty={isDirty || props.isDirty === true} onClose={onClose}>
      <ErrorNotice error={load.error ?? remove.error} />
      {found === undefined ? (
        <Missing
          isLoading={load.isLoading}
          hasFailed={load.error !== undefined}
          noun={noun}
          listed={listed}
        />
      ) : mode === "edit" ? (
        <Editing {...props} first={found} onDirty={setDirty} onSaved={done} />
      ) : (
        <>
          <div class="value-box">
            <ValueTree label="Value" value={found.value} openLevels={1} />
          </div>
          {props.describe && <p>{props.describe(found)}</p>}
          {mode === "delete" && <Notice kind="warning">Delete this {noun}?</Notice>}
          <div class="dialog-buttons" key={mode}>
            <small class="grow">{found.version !== undefined && `Version ${found.version}`}</small>
            {mode === "delete" ? (
              <>
                <Button ref={focus} onClick={() => setMode("view")}>
                  Keep it
                </Button>
                <Button kind="danger" isBusy={remove.isBusy} onClick={() => remove.run()}>
                  Delete the {noun}
                </Button>
              </>
            ) : props.isReadOnly === true ? undefined : (
              <>
                <Button icon="trash" onClick={() => setMode("delete")}>
                  Delete
                </Button>
                <Button ref={focus} kind="primary" icon="edit" onClick={() => setMode("edit")}>
                  Edit
                </Button>
              </>
            )}
          </div>
        </>
      )}
    </DraftDialog>
  );
}

function Missing(props: {
  isLoading: boolean;
  hasFailed: boolean;
  noun: string;
  listed: DocumentValue | undefined;
}): VNode {
  if (props.isLoading) return <Loading />;
  return (
    <>
      {!props.hasFailed && <Notice kind="warning">This {props.noun} no longer exists.</Notice>}
      {props.listed !== undefined && (
        <div class="value-box">
          <ValueTree label="Value" value={props.listed} openLevels={1} />
        </div>
      )}
    </>
  );
}

interface EditingProps extends StoredDialogProps {
  readonly first: Versioned;
  readonly onDirty: (isDirty: boolean) => void;
  readonly onSaved: () => void;
}

interface Conflict {
  /** The version that the other writer has changed. */
  readonly old: DocumentValue | undefined;
  readonly collisions: readonly string[];
}

function Editing({
  first,
  stored,
  noun,
  children,
  describeSave,
  onDirty,
  onSaved,
  onClose,
}: EditingProps): VNode {
  const { base, text, reviewed, conflict, review, save, setText, setReviewed } = useEdit(
    first,
    stored,
    onSaved,
    describeSave,
  );
  const changes = useMemo(
    () => reviewed && changesOf(base?.value, reviewed.value),
    [base, reviewed],
  );
  const onText = (typed: string): void => {
    setText(typed);
    onDirty(true);
  };
  return (
    <>
      {conflict && <Conflicting conflict={conflict} theirs={base} noun={noun} />}
      {changes === undefined ? (
        <>
          <ValueEditor
            autofocus
            label="Value"
            value={text}
            onValue={onText}
            onSubmit={review.run}
          />
          {children}
          <ErrorNotice error={review.error} />
          <div class="dialog-buttons">
            <Button onClick={onClose}>Cancel</Button>
            <Button kind="primary" onClick={() => review.run(text)}>
              Review changes
            </Button>
          </div>
        </>
      ) : (
        <div class="stack">
          <Difference label="Your changes" changes={changes} />
          {describeSave && <p>{describeSave(base)}</p>}
          <ErrorNotice error={save.error} />
          <div class="dialog-buttons">
            <Button icon="left" onClick={() => setReviewed(undefined)}>
              Back to the editor
            </Button>
            <Button
              ref={focus}
              kind="primary"
              isBusy={save.isBusy}
              onClick={() => save.run(reviewed!.value)}
            >
              Save
            </Button>
          </div>
        </div>
      )}
    </>
  );
}

/** `base` is the version that a write demands, and `reviewed` the value of the text while its difference is shown. */
function useEdit(
  first: Versioned,
  stored: Stored,
  onSaved: () => void,
  check?: (base: Versioned | undefined) => unknown,
) {
  const [base, setBase] = useState<Versioned | undefined>(first);
  const [text, setText] = useState(() => printValue(first.value));
  const [reviewed, setReviewed] = useState<{ readonly value: DocumentValue }>();
  const [conflict, setConflict] = useState<Conflict>();
  const review = useAction(async (_api, typed: string) => {
    check?.(base);
    setReviewed({ value: readValue(typed) });
  });
  const save = useAction(async (_api, mine: DocumentValue) => {
    try {
      await stored.write(mine, base);
      onSaved();
    } catch (error) {
      if (!isApiError(error, "VERSION_MISMATCH", "DUPLICATE_ID")) throw error;
      const theirs = await stored.read();
      const merged =
        base && theirs ? merge(base.value, mine, theirs.value) : { value: mine, conflicts: [] };
      setConflict({ old: base?.value, collisions: merged.conflicts });
      setBase(theirs);
      setReviewed(merged);
      setText(printValue(merged.value));
    }
  });
  return { base, text, reviewed, conflict, review, save, setText, setReviewed };
}

function Conflicting(props: {
  conflict: Conflict;
  theirs: Versioned | undefined;
  noun: string;
}): VNode {
  const {
    conflict: { old, collisions },
    theirs,
    noun,
  } = props;
  const changes = useMemo(() => changesOf(old, theirs?.value), [old, theirs]);
  if (theirs === undefined)
    return (
      <Notice kind="danger">
        Nothing was saved, because another client has deleted the {noun}. Save again to recreate it.
      </Notice>
    );
  const where = collisions
    .map((each) => each || "the value")
    .slice(0, 10)
    .join(", ");
  return (
    <>
      <Notice kind="danger">
        Nothing was saved, because another client has changed the {noun}. Your changes were merged
        into the new version: review them, and save again.
        {where !== "" && ` You both changed ${where}; your changes will overwrite theirs.`}
      </Notice>
      <Difference label="Changes by the other client" changes={changes} />
    </>
  );
}
