import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { collectionPath } from "../../api/documents.ts";
import { isSystemCollection } from "../../api/system-collections.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { changeQuery, hrefOf, navigate, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { Confirmation } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { Page } from "../../ui/page.tsx";
import { Table } from "../../ui/table.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import {
  type Described,
  NewCollection,
  ShowMore,
  listCollections,
  sizeColumns,
  useShown,
} from "./catalog.tsx";
import { ChangesTab } from "./changes-tab.tsx";
import { KindBadge } from "./collection-kind.tsx";
import { KeysTab } from "./keys-tab.tsx";
import { LazyView } from "./lazy-view.tsx";
import { PastBar, ReadError, UndoAdvice } from "./past-bar.tsx";

interface DatabaseName {
  readonly database: string;
}

const loadImport = async () => (await import("./import-form.tsx")).ImportForm;

const TABS = [
  { id: "collections", title: "Collections", View: CollectionsTab },
  { id: "keys", title: "Keys", View: KeysTab },
  { id: "changes", title: "Changes", View: ChangesTab },
  {
    id: "import",
    title: "Import",
    View: (name: DatabaseName) => <LazyView load={loadImport} props={name} />,
  },
];

export function DatabasePage({ database }: DatabaseName): VNode {
  const chosen = useRoute().query.get("tab");
  const { id, View } = TABS.find((tab) => tab.id === chosen) ?? TABS[0]!;
  return (
    <Page title={database} parents={[{ title: "Databases", href: hrefOf(["data"]) }]}>
      <Tabs
        label="Views of the database"
        tabs={TABS}
        selected={id}
        onSelect={(tab) => navigate(hrefOf(["data", database], { tab }))}
      >
        <View database={database} />
      </Tabs>
    </Page>
  );
}

function CollectionsTab({ database }: DatabaseName): VNode {
  const at = useRoute().query.get("at") || undefined;
  const collections = useLoad(
    (api, signal) => listCollections(api, database, signal, at),
    [database, at],
  );
  const isReadOnly = useReadOnly({ database }) || at !== undefined;
  const [isChoosingMoment, setChoosingMoment] = useState(false);
  const hasPastBar = isChoosingMoment || at !== undefined;
  const togglePast = (): void => {
    setChoosingMoment(!hasPastBar);
    changeQuery({ at: undefined });
  };
  const [isCreating, setCreating] = useState(false);
  const [search, setSearch] = useState("");
  const found = collections.value?.filter(({ name }) =>
    name.toLowerCase().includes(search.trim().toLowerCase()),
  );
  return (
    <>
      <div class="row">
        <div class="grow field">
          <input
            type="search"
            aria-label="Find a collection"
            placeholder="Find a collection"
            value={search}
            onInput={(event) => setSearch(event.currentTarget.value)}
          />
        </div>
        <Button icon="clock" aria-expanded={hasPastBar} onClick={togglePast}>
          Past
        </Button>
        {!isReadOnly && (
          <Button kind="primary" icon="plus" onClick={() => setCreating(true)}>
            New collection
          </Button>
        )}
      </div>
      {hasPastBar && <PastBar database={database} at={at} onClose={togglePast} />}
      <ReadError error={collections.error} />
      <Loaded load={{ ...collections, error: undefined }}>
        {(all) =>
          all.length > 0 ? (
            <Collections
              {...{ database, at, isReadOnly }}
              collections={found!}
              onChange={collections.reload}
            />
          ) : (
            <EmptyState
              icon="table"
              title={`This database ${at === undefined ? "has" : "had"} no collections`}
            >
              {!isReadOnly && "Create one, or import a file."}
            </EmptyState>
          )
        }
      </Loaded>
      {isCreating && <NewCollection database={database} onClose={() => setCreating(false)} />}
    </>
  );
}

interface CollectionsProps extends DatabaseName {
  readonly collections: readonly Described[];
  readonly at: string | undefined;
  readonly isReadOnly: boolean;
  readonly onChange: () => void;
}

function Collections(props: CollectionsProps): VNode {
  const { database, at, isReadOnly, onChange } = props;
  const shown = useShown(props.collections);
  const [dropped, setDropped] = useState<string>();
  const link = ({ name, options }: Described): VNode => (
    <div class="row">
      <a href={hrefOf(["data", database, name], { at })}>{name}</a>
      <KindBadge options={options} />
    </div>
  );
  return (
    <>
      <Table
        label="Collections"
        rows={shown.items}
        keyOf={({ name }) => name}
        empty={<EmptyState icon="search" title="No collection matches your search" />}
        columns={[
          { title: "Name", kind: "wide", cell: link },
          ...(at === undefined
            ? sizeColumns((row: Described) =>
                row.options.viewOn === undefined ? [row] : undefined,
              )
            : []),
          {
            title: "Actions",
            kind: "actions",
            cell: ({ name }) =>
              !isReadOnly &&
              !isSystemCollection(name) && (
                <Button
                  isSmall
                  kind="quiet"
                  icon="trash"
                  label={`Drop ${name}`}
                  onClick={() => setDropped(name)}
                />
              ),
          },
        ]}
      />
      <ShowMore shown={shown} />
      {dropped !== undefined && (
        <Confirmation
          title="Drop the collection"
          action="Drop"
          typed={dropped}
          onClose={() => setDropped(undefined)}
          onSubmit={(api) =>
            api.delete(collectionPath({ database, collection: dropped })).then(onChange)
          }
        >
          This removes <strong>{dropped}</strong> from {database}, with its documents and indexes.{" "}
          <UndoAdvice database={database}>
            Until then, Past lists the collection, and can put back its documents.
          </UndoAdvice>
        </Confirmation>
      )}
    </>
  );
}
