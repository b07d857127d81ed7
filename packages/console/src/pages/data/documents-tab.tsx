import { type VNode } from "preact";
import { useContext, useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { ShownOptions } from "../../api/collection-options.ts";
import { type CollectionName } from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { useAction } from "../../api/use-action.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { Loading } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { CellEditor } from "./cell-editor.tsx";
import type { DocumentDialogProps, DocumentTask } from "./document-dialogs.tsx";
import { type SourceOptions, sourceOf } from "./document-source.ts";
import {
  type ChosenCell,
  DocumentTable,
  type DocumentTableProps,
  cellMeasure,
} from "./document-table.tsx";
import { DocumentTree } from "./document-tree.tsx";
import { DocumentWindow } from "./document-window.ts";
import { DocumentsToolbar } from "./documents-toolbar.tsx";
import { LazyView } from "./lazy-view.tsx";
import { PastBar, ReadError } from "./past-bar.tsx";
import { type Query, QueryBar, useUrlQuery } from "./query-bar.tsx";
import { identityOf, showsWhole } from "./row-identity.ts";
import { RowSelection } from "./row-selection.ts";
import { COLUMNS_MAX, type TableColumn, addColumns } from "./table-columns.ts";

/** The code of the editors is loaded after the first rows, or after this time if they are slow. */
const EDITORS_DELAY_MS = 400;

const loadDialogs = async () => (await import("./document-dialogs.tsx")).DocumentDialog;

interface Result {
  readonly query: Query;
  readonly documents: DocumentWindow;
  readonly columns: ReadonlyMap<string, TableColumn>;
  readonly noteTitle: string | undefined;
}

export function DocumentsTab(name: CollectionName): VNode {
  const { query } = useUrlQuery();
  const at = useRoute().query.get("at") || undefined;
  const identity = useIdentity(query);
  const result = useResult(name, query, {
    at,
    comparedBy: at === undefined ? undefined : identity,
  });
  const [isChoosingMoment, setChoosingMoment] = useState(false);
  const pastButton = useRef<HTMLButtonElement>(null);
  const [isDeferred, setDeferred] = useState(true);
  const hasRows = (result?.documents.knownCount ?? 0) > 0;
  useEffect(() => {
    const timer = setTimeout(() => setDeferred(false), hasRows ? 0 : EDITORS_DELAY_MS);
    return () => clearTimeout(timer);
  }, [hasRows]);
  const isReadOnly = useReadOnly(name);
  const refresh = (): void => result?.documents.refresh();
  const hasPastBar = isChoosingMoment || at !== undefined;
  const togglePast = (): void => {
    setChoosingMoment(!hasPastBar);
    if (at !== undefined) changeQuery({ at: undefined });
    pastButton.current?.focus();
  };
  return (
    <>
      <QueryBar {...name} action="Find" isDeferred={isDeferred} onRepeat={refresh}>
        <Button ref={pastButton} icon="clock" aria-expanded={hasPastBar} onClick={togglePast}>
          Past
        </Button>
      </QueryBar>
      {hasPastBar && <PastBar database={name.database} at={at} onClose={togglePast} />}
      {result !== undefined && (
        // The key ends each selection and dialog with its query, so that Back cannot put another filter under a confirmation.
        <Documents
          key={result.documents}
          name={name}
          result={result}
          at={at}
          identity={identity}
          isReadOnly={isReadOnly}
        />
      )}
    </>
  );
}

/** The fields by which each row leads to its stored document, or `undefined` if the rows do not. */
function useIdentity(query: Query | undefined): readonly string[] | undefined {
  const options = useContext(ShownOptions);
  return useMemo(() => {
    if (options === undefined) return undefined;
    const identity = identityOf(options);
    return identity.every((field) => showsWhole(query?.projection, field)) ? identity : undefined;
  }, [options, query]);
}

type Task = DocumentTask | ({ readonly type: "cell" } & ChosenCell);

interface DocumentsProps {
  readonly name: CollectionName;
  readonly result: Result;
  readonly at: string | undefined;
  readonly identity: readonly string[] | undefined;
  readonly isReadOnly: boolean;
}

function Documents({ name, result, at, identity, isReadOnly }: DocumentsProps): VNode {
  const { documents, query } = result;
  const [task, setTask] = useState<Task>();
  const [chosen, setChosen] = useState<RowSelection>();
  const select = useAction(async (_api, next: () => RowSelection | Promise<RowSelection>) => {
    const made = next();
    setChosen(made instanceof Promise ? await made : made);
  });
  const [outcome, setOutcome] = useState<string>();
  const state = {
    isTree: useRoute().query.get("view") === "tree",
    isReadOnly,
    isFiltered: query.filter !== undefined,
    isPast: at !== undefined,
  };
  const selection = state.isTree ? undefined : (chosen ?? (identity && new RowSelection(identity)));
  const selected = selection?.rows.map(({ value }) => value) ?? [];
  const isEditable = identity !== undefined && !state.isReadOnly && !state.isPast;
  const start = (next: Task): void => {
    setOutcome(undefined);
    setTask(next);
  };
  const onChange = (text?: string): void => {
    setOutcome(text);
    documents.refresh();
  };
  const onDone = (text: string): void => {
    setChosen(undefined);
    onChange(text);
  };
  // A slow write may end after the user has left its dialog and opened another.
  const onClose = (): void => setTask((open) => (open === task ? undefined : open));
  const common = { name, query, at, identity, selected, onChange, onDone, onClose };
  return (
    <>
      <DocumentsToolbar
        {...state}
        documents={documents}
        selectedCount={selected.length}
        isSelecting={select.isBusy}
        outcome={outcome}
        onTask={start}
      />
      <ErrorNotice error={select.error} />
      <Rows
        {...result}
        {...state}
        sort={query.sort}
        isEditable={isEditable}
        selection={selection}
        onSelection={select.run}
        canEdit={(field) => isEditable && field !== "_id" && showsWhole(query.projection, field)}
        onEdit={(cell) => start({ type: "cell", ...cell })}
        onOpen={(row) => start({ type: "open", row })}
      />
      {task !== undefined && <TaskDialog {...common} isReadOnly={state.isReadOnly} task={task} />}
    </>
  );
}

function TaskDialog({
  task,
  ...props
}: Omit<DocumentDialogProps, "options" | "task"> & { task: Task }): VNode {
  const options = useContext(ShownOptions);
  if (options === undefined) return <Loading />;
  if (task.type === "cell") return <CellEditor {...props} options={options} cell={task} />;
  return <LazyView load={loadDialogs} props={{ ...props, options, task }} />;
}

export function useResult(
  name: CollectionName,
  query: Query | undefined,
  options: SourceOptions,
): Result | undefined {
  const api = useApi();
  const [, setRound] = useState(0);
  const result = useMemo(() => {
    if (query === undefined) return undefined;
    const columns = new Map<string, TableColumn>();
    const [source, measure] = [sourceOf(api, name, query, options), cellMeasure()];
    const documents = new DocumentWindow(source, (added) => {
      addColumns(columns, added, measure);
      setRound((round) => round + 1);
    });
    return { query, documents, columns, noteTitle: source.noteTitle };
  }, [api, query, options.as, options.at, options.comparedBy]);
  useLayoutEffect(() => {
    result?.documents.refresh();
    return () => result?.documents.cancel();
  }, [result]);
  return result;
}

interface RowsProps extends DocumentTableProps {
  readonly isTree: boolean;
  readonly isFiltered: boolean;
  readonly isPast: boolean;
  readonly isEditable: boolean;
  readonly isReadOnly: boolean;
}

function Rows(props: RowsProps): VNode {
  const { documents, columns, isTree, onOpen } = props;
  return (
    <>
      <ReadError error={documents.error} />
      {documents.isCanceled && <Notice>The query was canceled. Click Find to run it again.</Notice>}
      {documents.total === 0 && <Nothing {...props} />}
      {documents.rowCount === 0 ? (
        documents.isLoading && documents.total === undefined && <Loading />
      ) : isTree ? (
        <DocumentTree documents={documents} onOpen={onOpen} />
      ) : (
        <DocumentTable {...props} />
      )}
      {!isTree && props.isEditable && documents.rowCount > 0 && (
        <small class="table-keys">
          Double-click a cell or press Enter to edit it. Shift-Enter opens the document, and Space
          selects it.
        </small>
      )}
      {!isTree && columns.size >= COLUMNS_MAX && (
        <small>
          The table shows only the first {COLUMNS_MAX} fields. Use the tree view or a projection to
          see the others.
        </small>
      )}
    </>
  );
}

function Nothing({ isFiltered, isPast, isReadOnly }: RowsProps): VNode {
  if (isFiltered)
    return (
      <EmptyState icon="search" title="No document matches the filter">
        Field names and strings are case-sensitive, and the number 5 does not match the string "5".
      </EmptyState>
    );
  if (isPast)
    return (
      <EmptyState icon="clock" title="There were no documents here at that time">
        Choose another time, or go back to the present.
      </EmptyState>
    );
  if (isReadOnly) return <EmptyState icon="table" title="There are no documents here yet" />;
  const action = (
    <Button icon="upload" onClick={() => changeQuery({ tab: "import" })}>
      Import a file
    </Button>
  );
  return (
    <EmptyState icon="table" title="There are no documents here yet" action={action}>
      Insert a document, or import a CSV or JSON file.
    </EmptyState>
  );
}
