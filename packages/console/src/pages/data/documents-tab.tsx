import { type AnyDocument } from "@kvs/codec";
import { type VNode } from "preact";
import { useEffect, useLayoutEffect, useMemo, useState } from "preact/hooks";
import { type Api } from "../../api/api.ts";
import {
  type CollectionName,
  collectionPath,
  exactBody,
  findPage,
  stoppable,
} from "../../api/documents.ts";
import { useApi } from "../../api/session.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatCount } from "../../ui/format.ts";
import { Loading } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import type { DocumentTask } from "./document-dialogs.tsx";
import { COLUMNS_MAX, DocumentTable, type TableColumn, addColumns } from "./document-table.tsx";
import { DocumentTree } from "./document-tree.tsx";
import { type DocumentSource, DocumentWindow, type Row } from "./document-window.ts";
import { LazyView } from "./lazy-view.tsx";
import { type Query, QueryBar, useUrlQuery } from "./query-bar.tsx";

/** The code of the editors is loaded after the first rows, or after this time if they are slow. */
const EDITORS_DELAY_MS = 400;

const loadDialogs = async () => (await import("./document-dialogs.tsx")).DocumentDialog;

interface Result {
  readonly query: Query;
  readonly documents: DocumentWindow;
  readonly columns: ReadonlyMap<string, TableColumn>;
}

export function DocumentsTab(name: CollectionName): VNode {
  const { query, texts } = useUrlQuery();
  const result = useResult(name, query);
  const [task, setTask] = useState<DocumentTask>();
  const [isDeferred, setDeferred] = useState(true);
  const hasRows = (result?.documents.knownCount ?? 0) > 0;
  useEffect(() => {
    const timer = setTimeout(() => setDeferred(false), hasRows ? 0 : EDITORS_DELAY_MS);
    return () => clearTimeout(timer);
  }, [hasRows]);
  const refresh = (): void => result?.documents.refresh();
  return (
    <>
      <QueryBar {...name} action="Find" isDeferred={isDeferred} onRepeat={refresh} />
      {result !== undefined && (
        <>
          <Toolbar result={result} onTask={setTask} />
          <Rows key={JSON.stringify(texts)} result={result} onTask={setTask} />
          {task !== undefined && (
            <LazyView
              load={loadDialogs}
              props={{
                name,
                query: result.query,
                task,
                onChange: refresh,
                onClose: () => setTask(undefined),
              }}
            />
          )}
        </>
      )}
    </>
  );
}

/** @param claims With them, the query obeys the rules of the collection. */
export function useResult(
  name: CollectionName,
  query: Query | undefined,
  claims?: AnyDocument,
): Result | undefined {
  const api = useApi();
  const [, setRound] = useState(0);
  const result = useMemo(() => {
    if (query === undefined) return undefined;
    const columns = new Map<string, TableColumn>();
    const documents = new DocumentWindow(sourceOf(api, name, query, claims), (added) => {
      addColumns(columns, added);
      setRound((round) => round + 1);
    });
    return { query, documents, columns };
  }, [api, query, claims]);
  useLayoutEffect(() => {
    result?.documents.refresh();
    return () => result?.documents.cancel();
  }, [result]);
  return result;
}

function sourceOf(
  api: Api,
  name: CollectionName,
  query: Query,
  claims?: AnyDocument,
): DocumentSource {
  const as = claims && exactBody(claims);
  return {
    find(skip, limit, signal) {
      const page = { ...query, skip, limit, as };
      return findPage(api, name, page, signal);
    },
    count: (signal) =>
      stoppable(api, signal, async (comment) => {
        const body = exactBody({ filter: query.filter, comment });
        return (
          await api.post<{ count: number }>(`${collectionPath(name)}/count`, {
            query: { as },
            body,
            signal,
          })
        ).count;
      }),
  };
}

interface PartProps {
  readonly result: Result;
  readonly onTask: (task: DocumentTask) => void;
}

function useIsTree(): boolean {
  return useRoute().query.get("view") === "tree";
}

function Toolbar({ result: { documents }, onTask }: PartProps): VNode {
  const isTree = useIsTree();
  const isBusy = documents.isLoading || documents.isCounting;
  return (
    <div class="row">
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
        {isBusy && (
          <Button isSmall class="appears-late" icon="stop" onClick={() => documents.cancel()}>
            Cancel
          </Button>
        )}
      </div>
      <div class="switch" role="group" aria-label="View">
        <Button
          isSmall
          icon="table"
          aria-pressed={!isTree}
          onClick={() => changeQuery({ view: undefined })}
        >
          Table
        </Button>
        <Button
          isSmall
          icon="list"
          aria-pressed={isTree}
          onClick={() => changeQuery({ view: "tree" })}
        >
          Tree
        </Button>
      </div>
      <Button isSmall icon="copy" onClick={() => onTask({ type: "code" })}>
        Copy as TypeScript
      </Button>
      <Button isSmall icon="download" onClick={() => onTask({ type: "export" })}>
        Export
      </Button>
      <Button isSmall icon="plus" onClick={() => onTask({ type: "insert" })}>
        Insert
      </Button>
    </div>
  );
}

export function countText({ total, knownCount, isLoading }: DocumentWindow): string {
  if (total !== undefined) return total === 1 ? "1 document" : `${formatCount(total)} documents`;
  if (knownCount > 0) return `At least ${formatCount(knownCount)} documents`;
  return isLoading ? "Searching…" : "";
}

function Rows({ result: { documents, columns, query }, onTask }: PartProps): VNode {
  const isTree = useIsTree();
  const onOpen = (row: Row): void => onTask({ type: "open", row });
  return (
    <>
      <ErrorNotice error={documents.error} />
      {documents.isCanceled && <Notice>The query was canceled. Find runs it again.</Notice>}
      {documents.total === 0 && <Nothing isFiltered={query.filter !== undefined} />}
      {documents.rowCount === 0 ? (
        documents.isLoading && documents.total === undefined && <Loading />
      ) : isTree ? (
        <DocumentTree documents={documents} onOpen={onOpen} />
      ) : (
        <DocumentTable documents={documents} columns={columns} sort={query.sort} onOpen={onOpen} />
      )}
      {!isTree && columns.size >= COLUMNS_MAX && (
        <small>
          The table has the first {COLUMNS_MAX} fields. The tree or a projection shows the others.
        </small>
      )}
    </>
  );
}

function Nothing({ isFiltered }: { isFiltered: boolean }): VNode {
  if (isFiltered)
    return (
      <EmptyState icon="search" title="No document matches the filter">
        Names and texts are case-sensitive, and the number 5 is not the text "5".
      </EmptyState>
    );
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
