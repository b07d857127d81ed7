import { isKvsError } from "@kvs/env";
import { formatSize } from "@kvs/env/internal";
import {
  type ExistingPolicy,
  RowsInTheWay,
  TakenId,
  TransferFailure,
} from "@kvs/transfer/internal";
import { type VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { messageOf } from "../../api/api-error.ts";
import { type CollectionName } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useLoad } from "../../api/use-load.ts";
import { hrefOf } from "../../app/route.ts";
import { useUnsavedWork } from "../../app/unsaved-work.ts";
import { Button } from "../../ui/button.tsx";
import { CheckField, SelectField, TextField } from "../../ui/field.tsx";
import { formatCount } from "../../ui/format.ts";
import { Icon } from "../../ui/icon.tsx";
import { Loading } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import {
  type ImportPlan,
  type ImportState,
  type Preview,
  type Wishes,
  importFile,
  inWordsOfForm,
  previewFile,
} from "./import-file.ts";
import { ImportPreview, Messages, ReadingOptions } from "./import-preview.tsx";

const POLICIES: readonly { value: ExistingPolicy; title: string }[] = [
  { value: "same", title: "Stop, unless the document is equal" },
  { value: "replace", title: "Replace the document" },
  { value: "skip", title: "Keep the document" },
];

export function ImportPage(): VNode {
  return (
    <Page title="Import" description="Load a file into a new or an existing collection.">
      <ImportForm />
    </Page>
  );
}

/** The form asks for what is not given. */
interface ImportProps {
  readonly database?: string;
  readonly collection?: string;
}

export function ImportForm(props: ImportProps): VNode {
  const [chosen, setChosen] = useState<{ readonly file: File; readonly round: number }>();
  const [isRunning, setRunning] = useState(false);
  const choose = (file: File | undefined): void => {
    if (file !== undefined && !isRunning) setChosen({ file, round: (chosen?.round ?? 0) + 1 });
  };
  // The whole window takes the file, since a browser would leave the console for one that is dropped beside the mark.
  useEffect(() => {
    const stop = new AbortController();
    const take = (event: DragEvent): void => {
      if (event.dataTransfer?.types.includes("Files") !== true) return;
      event.preventDefault();
      if (event.type === "drop") choose(event.dataTransfer.files[0]);
    };
    addEventListener("dragover", take, stop);
    addEventListener("drop", take, stop);
    return () => stop.abort();
  });
  const onInput = ({ currentTarget: input }: { currentTarget: HTMLInputElement }): void => {
    choose(input.files?.[0]);
    input.value = ""; // so that a corrected file of the same name can be chosen
  };
  return (
    <>
      <label class="drop-zone" data-chosen={chosen !== undefined}>
        <input
          class="unseen"
          type="file"
          aria-label="File"
          disabled={isRunning}
          onChange={onInput}
        />
        <Icon name="upload" />
        <strong>{chosen?.file.name ?? "Drop a file here, or choose one"}</strong>
        <span class="muted">
          {chosen === undefined
            ? "CSV, TSV, JSON, JSON Lines or GeoJSON, of any size"
            : `${formatSize(chosen.file.size)}. Drop or choose another file to replace it.`}
        </span>
      </label>
      {chosen && (
        <FileForm key={chosen.round} {...props} file={chosen.file} onRunning={setRunning} />
      )}
    </>
  );
}

function FileForm(
  props: ImportProps & { file: File; onRunning: (isRunning: boolean) => void },
): VNode {
  const { file } = props;
  const [typed, setTyped] = useState(() => ({
    database: "default",
    collection: file.name.replace(/(?<=.)\.[^.]*$/, "").replaceAll("$", ""),
  }));
  const [wishes, setWishes] = useState<Wishes>({});
  const [ids, setIds] = useState<IdChoices>({
    onExisting: "same",
    idPrefix: file.name,
    allowsCopy: false,
    matchesByTime: false,
  });
  const { state, start, stop } = useImport(props.onRunning);
  const into = {
    database: props.database ?? typed.database.trim(),
    collection: props.collection ?? typed.collection.trim(),
  };
  const plan = { file, into, wishes, ...ids };
  const preview = useLoad(
    (api, signal) => previewFile(api, plan, signal),
    [wishes, into.database, into.collection, ids],
  );
  // The fields of the preview must stay while what is typed into them is being tried.
  const shown = useRef<Preview | undefined>(undefined);
  shown.current = preview.value ?? shown.current;
  return (
    <>
      <fieldset class="stack" disabled={state?.phase === "running"}>
        <Target given={props} typed={typed} onTyped={setTyped} />
        <Failure error={preview.error} />
        {shown.current ? (
          <ImportPreview preview={shown.current} wishes={wishes} onWishes={setWishes} />
        ) : (
          preview.isLoading && <Loading />
        )}
        <ReadingOptions
          wishes={wishes}
          onWishes={setWishes}
          isNeeded={(preview.error ?? state?.error) !== undefined}
        >
          <IdOptions ids={ids} onIds={setIds} />
        </ReadingOptions>
      </fieldset>
      <Controls
        state={state}
        canStart={!Object.values(into).includes("")}
        onStart={() => void start(plan)}
        onStop={stop}
      />
      {state && <Outcome state={state} />}
    </>
  );
}

type IdChoices = Omit<ImportPlan, "file" | "into" | "wishes">;

function IdOptions({ ids, onIds }: { ids: IdChoices; onIds: (ids: IdChoices) => void }): VNode {
  return (
    <>
      <SelectField
        label="If an _id is taken"
        options={POLICIES}
        value={ids.onExisting}
        onValue={(onExisting) => onIds({ ...ids, onExisting })}
      />
      <TextField
        label="New ids begin with"
        hint="For records without an _id."
        value={ids.idPrefix}
        onValue={(idPrefix) => onIds({ ...ids, idPrefix })}
      />
      <CheckField
        label="Allow a copy"
        hint="of a file that was imported under another name"
        value={ids.allowsCopy}
        onValue={(allowsCopy) => onIds({ ...ids, allowsCopy })}
      />
      <CheckField
        label="Points share ids"
        hint="in a time series, the same id with a different time is a new point"
        value={ids.matchesByTime}
        onValue={(matchesByTime) => onIds({ ...ids, matchesByTime })}
      />
    </>
  );
}

function Target(props: {
  given: ImportProps;
  typed: CollectionName;
  onTyped: (name: CollectionName) => void;
}): VNode | null {
  const { given, typed, onTyped } = props;
  if (given.collection !== undefined) return null;
  return (
    <div class="form-grid">
      {given.database === undefined && (
        <TextField
          label="Database"
          value={typed.database}
          onValue={(database) => onTyped({ ...typed, database })}
        />
      )}
      <TextField
        label="Collection"
        hint="Will be created if it does not exist."
        value={typed.collection}
        onValue={(collection) => onTyped({ ...typed, collection })}
      />
    </div>
  );
}

function Controls(props: {
  state: ImportState | undefined;
  canStart: boolean;
  onStart: () => void;
  onStop: () => void;
}): VNode {
  const { state, canStart, onStart, onStop } = props;
  const isRunning = state?.phase === "running";
  return (
    <div class="row">
      <Button
        kind="primary"
        icon="upload"
        isBusy={isRunning}
        disabled={!canStart}
        onClick={() => isRunning || onStart()}
      >
        Import
      </Button>
      {isRunning && <Button onClick={onStop}>Stop</Button>}
      {isRunning && <progress class="grow" aria-label="Progress" value={state.share} />}
    </div>
  );
}

/** An import stops when its form is left. */
function useImport(onRunning: (isRunning: boolean) => void) {
  const api = useApi();
  const [state, setState] = useState<ImportState>();
  const latest = useRef<AbortController | undefined>(undefined);
  const stop = (): void => latest.current?.abort();
  useEffect(() => stop, []);
  useUnsavedWork(state?.phase === "running" && "The import is running, and would stop half way.");
  const start = async (plan: ImportPlan): Promise<void> => {
    const running = (latest.current = new AbortController());
    onRunning(true);
    await importFile(api, plan, running.signal, setState);
    running.abort();
    onRunning(false);
  };
  return { state, start, stop };
}

function Failure({ error }: { error: unknown }): VNode | null {
  if (error === undefined) return null;
  if (isKvsError(error)) return <ErrorNotice error={error.cause ?? error} />;
  if (error instanceof RowsInTheWay) {
    return (
      <Notice kind="danger">
        {error.message}. To replace the earlier import, delete the documents that match{" "}
        <code>{error.filter}</code>, and import the file again. To add the records as new documents,
        change “New ids begin with” under “Options”.
      </Notice>
    );
  }
  const others =
    error instanceof TakenId && error.isMade
      ? ", or change “New ids begin with” if these are different records"
      : "";
  const advice =
    error instanceof TakenId
      ? ` Under “Options”, choose whether to replace or keep existing documents${others}.`
      : "";
  return <Notice kind="danger">{inWordsOfForm(messageOf(error)) + advice}</Notice>;
}

function Outcome({ state }: { state: ImportState }): VNode {
  const { into, phase, tally, problems, hints, error } = state;
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => element.current?.scrollIntoView({ block: "nearest" }), [phase]);
  const counts = Object.entries({
    "already present": tally.existing,
    replaced: tally.replaced,
    rejected: tally.bad,
  });
  const summary = [
    `${formatCount(tally.inserted)} ${tally.inserted === 1 ? "document" : "documents"}`,
    ...counts.flatMap(([what, count]) => (count === 0 ? [] : `${formatCount(count)} ${what}`)),
  ].join(", ");
  return (
    <div ref={element} class="stack">
      <Failure error={error} />
      {phase === "running" ? (
        <p class="muted">{summary} so far</p>
      ) : phase === "failed" &&
        error instanceof TransferFailure &&
        Object.values(tally).every((count) => count === 0) ? (
        <p class="muted">Nothing was imported.</p>
      ) : (
        <Notice kind={phase === "done" && tally.bad === 0 ? "success" : "warning"}>
          Imported {summary}.{" "}
          {phase !== "done" &&
            "The import did not finish. Import the file again to resume; nothing will be stored twice. "}
          <a href={hrefOf(["data", into.database, into.collection])}>Show the documents</a>
        </Notice>
      )}
      <Messages title="Records that were not imported" messages={problems} count={tally.bad} />
      <Messages title="Notes on the import" messages={hints} count={hints.length} />
    </div>
  );
}
