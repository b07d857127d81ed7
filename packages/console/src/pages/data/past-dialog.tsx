import { type AnyDocument, memberOf } from "@kvs/codec/internal";
import { type VNode } from "preact";
import { useMemo } from "preact/hooks";
import { useAction, useClosing } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { formatCount, formatDocuments } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueTree } from "../../ui/value-tree.tsx";
import { areSame, changesOf } from "../../values/changes.ts";
import { preview } from "../../values/print-value.ts";
import { Difference } from "./difference.tsx";
import { describeMoment } from "./past-bar.tsx";
import { type Comparison, type PastSource, compareWithPresent, putBack } from "./put-back.ts";

const DIFFERENCES_SHOWN = 20;

interface PastDialogProps extends PastSource {
  readonly listed: readonly AnyDocument[];
  readonly isReadOnly: boolean;
  readonly onChange: () => void;
  readonly onDone: (outcome: string) => void;
  readonly onClose: () => void;
}

/** Shows how documents of the past differ from the present, and puts them back. */
export function PastDialog(props: PastDialogProps): VNode {
  const { listed, at, isReadOnly, onClose } = props;
  const load = useLoad((_api, signal) => compareWithPresent(props, listed, signal), []);
  const differing = useMemo(
    () => load.value?.filter(({ past, present }) => !areSame(past, present?.value)) ?? [],
    [load.value],
  );
  const closing = useClosing();
  const restore = useAction(async () => {
    await putBack(props, differing, closing).catch((error: unknown) => {
      load.reload();
      props.onChange();
      throw error;
    });
    props.onDone(`Put back ${formatDocuments(differing.length)}.`);
    onClose();
  });
  const subject = listed.length === 1 ? titleOf(listed[0]!) : formatDocuments(listed.length);
  return (
    <Dialog isWide title={`${subject} as of ${describeMoment(at)}`} onClose={onClose}>
      <Loaded load={load}>
        {(all) => (all.length === 1 ? <One {...all[0]!} /> : <Many differing={differing} />)}
      </Loaded>
      <ErrorNotice error={restore.error} />
      {!isReadOnly && (
        <div class="dialog-buttons">
          <Button onClick={onClose}>Cancel</Button>
          <Button
            kind="primary"
            disabled={differing.length === 0}
            isBusy={restore.isBusy || load.isLoading}
            onClick={({ detail: clicks }) => clicks < 2 && !load.isLoading && restore.run()}
          >
            {differing.length > 1 ? `Put back ${formatDocuments(differing.length)}` : "Put back"}
          </Button>
        </div>
      )}
    </Dialog>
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
        <Difference label="Changes if you put it back" changes={changesOf(present.value, past)} />
      )}
    </>
  );
}

function Many({ differing }: { differing: readonly Comparison[] }): VNode {
  if (differing.length === 0)
    return <Notice>None of these documents has changed since then.</Notice>;
  const deletedCount = differing.filter(({ present }) => present === undefined).length;
  return (
    <>
      <p>
        Putting them back inserts {formatDocuments(deletedCount)} and replaces{" "}
        {formatCount(differing.length - deletedCount)}.
        {differing.length > DIFFERENCES_SHOWN && ` Showing the first ${DIFFERENCES_SHOWN}.`}
      </p>
      {differing.slice(0, DIFFERENCES_SHOWN).map(({ past, present }, at) => (
        <Difference key={at} label={titleOf(past)} changes={changesOf(present?.value, past)} />
      ))}
    </>
  );
}

function titleOf(document: AnyDocument): string {
  return `Document ${preview(memberOf(document, "_id")!, 60)}`;
}
