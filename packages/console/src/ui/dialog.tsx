import { type ComponentChildren, type RefObject, type VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Api } from "../api/api.ts";
import { useAction } from "../api/use-action.ts";
import { useUnsavedWork } from "../app/unsaved-work.ts";
import { Button } from "./button.tsx";
import { TextField } from "./field.tsx";
import { ErrorNotice, Notice } from "./notice.tsx";

export interface DialogProps {
  readonly title: string;
  /** Called for Escape and for the close button. The caller then stops rendering the dialog. */
  readonly onClose: () => void;
  readonly isWide?: boolean;
  readonly children?: ComponentChildren;
}

/** A modal dialog, open as long as it is rendered. The browser keeps the focus inside, and it returns to where it was. */
export function Dialog({ title, onClose, isWide, children }: DialogProps): VNode {
  const element = useModal();
  const id = useId();
  // The close button comes last, so that the first field gets the focus.
  return (
    <dialog
      ref={element}
      class={isWide === true ? "dialog wide" : "dialog"}
      aria-labelledby={id}
      onClose={(event) => event.currentTarget.isConnected && onClose()}
    >
      <h2 id={id}>{title}</h2>
      <div class="stack">{children}</div>
      <Button kind="quiet" class="dialog-close" icon="close" label="Close" onClick={onClose} />
    </dialog>
  );
}

/** Keeps the `dialog` element with this ref open while it is rendered, and then gives the focus back. */
export function useModal(): RefObject<HTMLDialogElement | null> {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const [dialog, opener] = [element.current!, document.activeElement as HTMLElement | null];
    dialog.showModal();
    return () => {
      dialog.close();
      opener?.focus();
    };
  }, []);
  return element;
}

export interface DraftDialogProps extends DialogProps {
  /** Whether closing the dialog would lose something. */
  readonly isDirty: boolean;
  /** For a dialog whose work is running, and not typed: a sentence that says so. */
  readonly running?: string;
}

/** A dialog that asks before Escape, its close button or a change of the route discards its work. */
export function DraftDialog({ isDirty, running, children, ...dialog }: DraftDialogProps): VNode {
  const [isAsking, setAsking] = useState(false);
  const warning = running ?? "Your changes are not saved.";
  useUnsavedWork(isDirty && warning);
  useLayoutEffect(() => {
    const stop = new AbortController();
    const onKey = (event: KeyboardEvent): void => {
      if (event.key !== "Escape" || event.defaultPrevented) return;
      event.preventDefault();
      setAsking(true);
    };
    if (isDirty) addEventListener("keydown", onKey, stop);
    else setAsking(false);
    return () => stop.abort();
  }, [isDirty]);
  return (
    <Dialog {...dialog} onClose={() => (isDirty ? setAsking(true) : dialog.onClose())}>
      {isAsking && (
        <Notice kind="warning">
          <div class="row">
            <span class="grow">{warning}</span>
            <Button isSmall ref={focus} onClick={() => setAsking(false)}>
              {running === undefined ? "Keep editing" : "Continue"}
            </Button>
            <Button isSmall onClick={dialog.onClose}>
              {running === undefined ? "Discard" : "Stop"}
            </Button>
          </div>
        </Notice>
      )}
      {children}
    </Dialog>
  );
}

/** A ref for a button that replaces the one with the focus. `autofocus` works only when a dialog opens. */
export function focus(element: HTMLElement | null): void {
  queueMicrotask(() => element?.focus());
}

export interface FormDialogProps extends DialogProps {
  /** The text of the button that submits, such as "Create". */
  readonly action: string;
  readonly isDanger?: boolean;
  readonly canSubmit?: boolean;
  /** Whether the form has unsaved changes. Default: whether anything has been typed into it. */
  readonly isDirty?: boolean;
  /** The dialog closes when this resolves, and shows the error if it rejects. */
  readonly onSubmit: (api: Api) => Promise<unknown>;
}

export function FormDialog(props: FormDialogProps): VNode {
  const { action, isDanger, canSubmit = true, isDirty, onSubmit, children, ...dialog } = props;
  const [hasInput, setInput] = useState(false);
  const submit = useAction(async (api) => {
    await onSubmit(api);
    dialog.onClose();
  });
  const onForm = (event: Event): void => {
    event.preventDefault();
    if (canSubmit) submit.run();
  };
  return (
    // A submitted form is the server's work, and `onSubmit` may itself go to another route.
    <DraftDialog {...dialog} isDirty={(isDirty ?? hasInput) && !submit.isBusy}>
      <form
        class="stack"
        onSubmit={onForm}
        onInput={() => setInput(true)}
        onPaste={() => setInput(true)}
      >
        {children}
        <ErrorNotice error={submit.error} />
        <div class="dialog-buttons">
          <Button onClick={dialog.onClose}>Cancel</Button>
          <Button
            type="submit"
            kind={isDanger === true ? "danger" : "primary"}
            disabled={!canSubmit}
            isBusy={submit.isBusy}
          >
            {action}
          </Button>
        </div>
      </form>
    </DraftDialog>
  );
}

export interface ConfirmationProps extends Omit<FormDialogProps, "isDanger" | "canSubmit"> {
  /** A name that the user must type, for what destroys much. */
  readonly typed?: string;
}

/** Asks before something is destroyed. The children say what that is. The focus starts on Cancel, or on the field. */
export function Confirmation({ typed, children, ...form }: ConfirmationProps): VNode {
  const [text, setText] = useState("");
  return (
    <FormDialog
      {...form}
      isDanger
      isDirty={false}
      canSubmit={typed === undefined || text === typed}
    >
      <div>{children}</div>
      {typed !== undefined && (
        <TextField label={`Type ${typed} to confirm`} value={text} onValue={setText} />
      )}
    </FormDialog>
  );
}
