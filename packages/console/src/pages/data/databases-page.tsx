import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { type Api, path } from "../../api/api.ts";
import { useSession } from "../../api/session.ts";
import { useLoad } from "../../api/use-load.ts";
import { hrefOf } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { Confirmation } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { Page } from "../../ui/page.tsx";
import { Table } from "../../ui/table.tsx";
import {
  type Described,
  NewCollection,
  ShowMore,
  listCollections,
  sizeColumns,
  useShown,
} from "./catalog.tsx";
import { UndoAdvice } from "./past-bar.tsx";

export function DatabasesPage(): VNode {
  const names = useLoad((api, signal) => api.get<string[]>("/databases", { signal }), []);
  const [isCreating, setCreating] = useState(false);
  if (isApiError(names.error, "FORBIDDEN")) return <NoList />;
  const importLink = (
    <a class="button primary" href={hrefOf(["import"])}>
      <Icon name="upload" /> Import a file
    </a>
  );
  return (
    <Page
      title="Databases"
      description="A database holds collections of documents, and ordered keys."
      actions={
        <Button icon="plus" onClick={() => setCreating(true)}>
          New database
        </Button>
      }
    >
      <Loaded load={names}>
        {(all) =>
          all.length > 0 ? (
            <Databases names={all} onChange={names.reload} />
          ) : (
            <EmptyState icon="database" title="There are no databases yet" action={importLink}>
              Import a CSV or JSON file, or create a database. A database is also created when an
              application first writes to it.
            </EmptyState>
          )
        }
      </Loaded>
      {isCreating && <NewCollection onClose={() => setCreating(false)} />}
    </Page>
  );
}

/** For a caller who may not list the databases. */
function NoList(): VNode {
  const { roles } = useSession().caller;
  return (
    <Page title="Databases">
      <EmptyState icon="lock" title="Your roles do not allow listing databases">
        Your roles: {roles.join(", ") || "none"}. If your access is ruled, open a collection by its
        address, such as <code>#/data/DATABASE/COLLECTION</code>.
      </EmptyState>
    </Page>
  );
}

function Databases({ names, onChange }: { names: readonly string[]; onChange: () => void }): VNode {
  const shown = useShown(names);
  const [dropped, setDropped] = useState<string>();
  const { value: contents } = useLoad(
    (api, signal) => contentsOf(api, shown.items, signal),
    [names, shown.items.length],
  );
  return (
    <>
      <Table
        label="Databases"
        rows={shown.items}
        keyOf={(name) => name}
        columns={[
          {
            title: "Name",
            kind: "wide",
            cell: (name) => <a href={hrefOf(["data", name])}>{name}</a>,
          },
          { title: "Collections", kind: "number", cell: (name) => contents?.get(name)?.length },
          ...sizeColumns((name: string) => contents?.get(name)),
          {
            title: "Actions",
            kind: "actions",
            cell: (name) => (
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
          title="Drop the database"
          action="Drop"
          typed={dropped}
          onClose={() => setDropped(undefined)}
          onSubmit={(api) => api.delete(path`/databases/${dropped}`).then(onChange)}
        >
          This removes all collections and keys of <strong>{dropped}</strong>.{" "}
          <UndoAdvice database={dropped}>
            {`Until then, Past can put back its documents: open #/data/${dropped} in this console.`}
          </UndoAdvice>
        </Confirmation>
      )}
    </>
  );
}

/** A database whose collections the role may not list keeps its row, without figures. Its own page says what is missing. */
async function contentsOf(
  api: Api,
  names: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, readonly Described[] | undefined>> {
  const contents = new Map<string, readonly Described[] | undefined>();
  for (const name of names) {
    signal.throwIfAborted();
    contents.set(name, await listCollections(api, name, signal).catch(() => undefined));
  }
  return contents;
}
