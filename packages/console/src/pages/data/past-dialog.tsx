import { type AnyDocument, memberOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { useAction, useClosing } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { DraftDialog } from "../../ui/dialog.tsx";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { changesOf } from "../../values/changes.ts";
import { preview } from "../../values/print-value.ts";
import { Difference } from "./difference.tsx";
import { describeMoment } from "./past-bar.tsx";
import {
  type Compared,
  type Comparison,
  type PastSource,
  compareWithPresent,
  putBack,
} from "./put-back.ts";

const DIFFERENCES_SHOWN = 20;

interface PastDialogProps extends PastSource {
  /** Finds the documents in the past. Absent for the whole collection. */
  readonly filter: AnyDocument | undefined;
  readonly isReadOnly: boolean;
  readonly onChange: () => void;
  readonly onDone: (outcome: string) => void;
  readonly onClose: () => void;
}

/** Shows how documents of the past differ from the present, and puts them back. */
export function PastDialog(props: PastDialogProps): VNode {
  const { filter, at, isReadOnly, onClose } = props;
  const [comparedCount, setComparedCount] = useState(0);
  const [doneCount, setDoneCount] = useState(0);
  const load = useLoad(
    (_api, signal) => compareWithPresent(props, filter, { signal, onCount: setComparedCount }),
    [],
  );
  const { count, first, differing = [] } = load.value ?? {};
  const closing = useClosing();
  const restore = useAction(async () => {
    setDoneCount(0);
    await putBack(props, differing, { signal: closing, onCount: setDoneCount }).catch(
      (error: unknown) => {
        load.reload();
        props.onChange();
        throw error;
      },
    );
    props.onDone(`Put back ${formatDocuments(differing.length)}.`);
    onClose();
  });
  return (
    <DraftDialog
      isWide
      title={`${subjectOf(load.value)} as of ${describeMoment(at)}`}
      isDirty={restore.isBusy}
      running="Only some of the documents have been put back."
      onClose={onClose}
    >
      <ErrorNotice error={load.error} />
      {load.value && (count === 1 ? <One {...first!} /> : <Many {...load.value} />)}
      {load.isLoading && (
        <div class="loading" role="status">
          <span class="spinner" /> Comparing with the present: {formatDocuments(comparedCount)} so
          far
        </div>
      )}
      {restore.isBusy && (
        <progress aria-label="Documents put back" value={doneCount} max={differing.length} />
      )}
      <ErrorNotice error={restore.error} />
      {!isReadOnly && (
        <div class="dialog-buttons">
          <Button onClick={onClose}>Cancel</Button>
          <Button
            kind="primary"
            disabled={differing.length === 0 || load.error !== undefined}
            isBusy={restore.isBusy || load.isLoading}
            onClick={({ detail: clicks }) => clicks < 2 && !load.isLoading && restore.run()}
          >
            {differing.length > 1 ? `Put back ${formatDocuments(differing.length)}` : "Put back"}
          </Button>
        </div>
      )}
    </DraftDialog>
  );
}

function One({ past, present }: Comparison): VNode {
  return (
    <>
      <div class="value-box">
        <ValueTree label="Value" value={past} openLevels={1} />
      </div>
      {present === undefined ? (
        <Notice kind="warning">This document has since been deleted.</Notice>
      ) : (
        <Difference label="Changes if you put it back" changes={changesOf(present, past)} />
      )}
    </>
  );
}

function Many({ differing }: Compared): VNode {
  if (differing.length === 0)
    return <Notice>None of these documents has changed since then.</Notice>;
  const deletedCount = differing.filter(({ present }) => present === undefined).length;
  return (
    <>
      <p>
        Putting them back inserts {formatDocuments(deletedCount)} and replaces{" "}
        {formatCount(differing.length - deletedCount)}. Documents that were inserted since then
        stay.
        {differing.length > DIFFERENCES_SHOWN && ` Showing the first ${DIFFERENCES_SHOWN}.`}
      </p>
      {differing.slice(0, DIFFERENCES_SHOWN).map(({ past, present }, at) => (
        <Difference key={at} label={titleOf(past)} changes={changesOf(present, past)} />
      ))}
    </>
  );
}

function subjectOf(compared: Compared | undefined): string {
  if (compared === undefined) return "Documents";
  return compared.count === 1 ? titleOf(compared.first!.past) : formatDocuments(compared.count);
}

function titleOf(document: AnyDocument): string {
  return `Document ${preview(memberOf(document, "_id")!, 60)}`;
}
