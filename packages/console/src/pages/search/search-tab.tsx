import { type VNode } from "preact";
import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { messageOf } from "../../api/api-error.ts";
import { type CollectionName, collectionPath } from "../../api/documents.ts";
import { useFields } from "../../api/use-fields.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { SelectField } from "../../ui/field.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { ValueEditor } from "../../ui/value-editor.tsx";
import { FILTER_OPERATORS } from "../../values/completions.ts";
import { useUrlQuery } from "../data/query-bar.tsx";
import { PROGRESS_MS, goneMessage } from "../queries/index-builds.ts";
import { BuildProgress } from "../queries/suggested-index.tsx";
import { SearchBox } from "./search-box.tsx";
import { SearchIndexDialog } from "./search-index-dialog.tsx";
import { SearchResults } from "./search-results.tsx";
import { type ListedIndex, type Searchable, searchablesOf } from "./search.ts";

/** Searches by words or by a vector. The URL has `index`, `q` and `page`, and the `filter` that all tabs share. */
export function SearchTab(name: CollectionName): VNode {
  const chosen = useRoute().query.get("index");
  const [isCreating, setCreating] = useState(false);
  /** An index whose build has outlasted its dialog. */
  const [awaited, setAwaited] = useState<string>();
  const [isBuilding, setBuilding] = useState(false);
  const list = useLoad(
    async (api, signal) => {
      const listed = await api.get<ListedIndex[]>(`${collectionPath(name)}/indexes`, { signal });
      return { indexes: searchablesOf(listed), awaited };
    },
    [name.database, name.collection],
    { everyMs: isBuilding ? PROGRESS_MS : undefined },
  );
  useEffect(
    () => setBuilding(list.value?.indexes.some(({ isReady }) => !isReady) === true),
    [list.value],
  );
  const close = (): void => {
    setCreating(false);
    list.reload();
  };
  const create = (
    <Button kind="primary" icon="plus" onClick={() => setCreating(true)}>
      Create search index
    </Button>
  );
  return (
    <>
      <Loaded load={list}>
        {({ indexes, awaited: expected }) => {
          const index = indexes.find(({ title }) => title === chosen) ?? indexes[0];
          if (index !== undefined) return <Search name={name} indexes={indexes} index={index} />;
          return (
            <>
              {expected !== undefined && (
                <Notice kind="danger">{messageOf(goneMessage(expected))}</Notice>
              )}
              <EmptyState icon="search" title="This collection has no search index" action={create}>
                A search index finds documents by their words, or by the similarity of their
                vectors.
              </EmptyState>
            </>
          );
        }}
      </Loaded>
      {isCreating && <SearchIndexDialog name={name} onBuilding={setAwaited} onClose={close} />}
    </>
  );
}

interface SearchProps {
  readonly name: CollectionName;
  readonly indexes: readonly Searchable[];
  readonly index: Searchable;
}

function Search({ name, indexes, index }: SearchProps): VNode {
  const inUrl = useRoute().query.get("q") ?? "";
  const { texts, error } = useUrlQuery();
  const [text, setText] = useState(inUrl);
  const [filter, setFilter] = useState(texts.filter);
  const [round, setRound] = useState(0);
  const fields = useFields(name);
  useLayoutEffect(() => setText(inUrl), [inUrl, index.title]);
  useLayoutEffect(() => setFilter(texts.filter), [texts.filter]);
  const submit = (next: { q: string; filter: string }): void => {
    if (next.q === inUrl && next.filter === texts.filter) setRound(round + 1);
    else changeQuery({ ...next, page: undefined });
  };
  return (
    <>
      <div class="query-bar" role="search">
        <div class="row">
          <SearchBox
            {...{ name, index }}
            value={text}
            onValue={setText}
            onSubmit={(q) => submit({ q, filter })}
          />
          <Button kind="primary" icon="search" onClick={() => submit({ q: text, filter })}>
            Search
          </Button>
          {indexes.length > 1 && <IndexChoice indexes={indexes} index={index} />}
        </div>
        <div class="query-part">
          <span aria-hidden="true">Filter</span>
          <ValueEditor
            isSingleLine
            label="Filter"
            placeholder="such as {year: {$gte: 2000}}"
            value={filter}
            fields={fields}
            operators={FILTER_OPERATORS}
            onValue={setFilter}
            onSubmit={(typed) => submit({ q: text, filter: typed })}
          />
        </div>
        <ErrorNotice error={error} />
      </div>
      {index.isReady ? (
        <SearchResults key={round} name={name} indexes={indexes} index={index} />
      ) : (
        <EmptyState
          icon="clock"
          title="The index is being built"
          action={<BuildProgress {...name} />}
        />
      )}
    </>
  );
}

/** Words are no vector, so the query stays only among indexes of one kind. */
function IndexChoice({ indexes, index }: Omit<SearchProps, "name">): VNode {
  const choose = (title: string): void => {
    const isSameKind = kindOf(indexes.find((each) => each.title === title)!) === kindOf(index);
    changeQuery({ index: title, page: undefined, ...(!isSameKind && { q: undefined }) });
  };
  const options = indexes.map((each) => ({
    value: each.title,
    title: `${kindOf(each)}: ${each.title}`,
  }));
  return (
    <SelectField
      isLabelHidden
      label="Index"
      options={options}
      value={index.title}
      onValue={choose}
    />
  );
}

function kindOf({ vectorPath }: Searchable): string {
  return vectorPath === undefined ? "Words" : "Vectors";
}
