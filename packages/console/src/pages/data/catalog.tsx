/** What the lists of databases and of collections share. */
import { formatSize } from "@kvs/env/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api, path } from "../../api/api.ts";
import { type CollectionOptions } from "../../api/collection-options.ts";
import { collectionPath, exactBody } from "../../api/documents.ts";
import { compareSystemLast } from "../../api/system-collections.ts";
import { hrefOf, navigate } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { FormDialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/field.tsx";
import { formatCount } from "../../ui/format.ts";
import { type Column } from "../../ui/table.tsx";
import { KindFields, ORDINARY, optionsOfDraft } from "./collection-kind.tsx";
import type { CollectionSizes } from "@kvs/protocol";

const ROWS_STEP = 100;

/** JSON has an object in place of the map. */
interface Sizes extends Omit<CollectionSizes, "indexBytes"> {
  readonly indexBytes: Readonly<Record<string, number>>;
}

export interface Described {
  readonly name: string;
  readonly options: CollectionOptions;
  readonly sizes?: Sizes;
}

/** Lists the collections of a database with their sizes, or as of a past moment without them. System collections come last. */
export async function listCollections(
  api: Api,
  database: string,
  signal: AbortSignal,
  at?: string,
): Promise<Described[]> {
  const list = await api.get<Described[]>(path`/databases/${database}/collections`, {
    query: at === undefined ? { sizes: "counted" } : { at },
    signal,
  });
  return list.toSorted((one, other) => compareSystemLast(one.name, other.name));
}

/** Each figure is the sum over the collections of a row. It is left out if that of one collection is hidden from the role. */
export function sizeColumns<Row>(
  collectionsOf: (row: Row) => readonly Described[] | undefined,
): Column<Row>[] {
  const column = (
    title: string,
    pick: (sizes: Sizes) => number[],
    format: (sum: number) => string,
  ): Column<Row> => ({
    title,
    kind: "number",
    cell(row) {
      const all = collectionsOf(row);
      if (all === undefined || all.some(({ sizes }) => sizes === undefined)) return "";
      const sum = all.flatMap(({ sizes }) => pick(sizes!)).reduce((one, other) => one + other, 0);
      return format(sum);
    },
  });
  return [
    column("Documents", ({ documentCount }) => [documentCount], formatCount),
    column("Data size", ({ documentBytes }) => [documentBytes], formatSize),
    column("Index size", ({ indexBytes }) => Object.values(indexBytes), formatSize),
  ];
}

interface Shown<T> {
  readonly items: readonly T[];
  readonly leftCount: number;
  readonly showMore: () => void;
}

/** The beginning of a list that may be long. */
export function useShown<T>(all: readonly T[]): Shown<T> {
  const [count, setCount] = useState(ROWS_STEP);
  return {
    items: all.slice(0, count),
    leftCount: all.length - count,
    showMore: () => setCount(count + ROWS_STEP),
  };
}

export function ShowMore({ shown }: { readonly shown: Shown<unknown> }): VNode | null {
  if (shown.leftCount <= 0) return null;
  return <Button onClick={shown.showMore}>Show more ({formatCount(shown.leftCount)} left)</Button>;
}

/** Without a database it asks for one: a database exists as long as it holds something. */
export function NewCollection(props: {
  readonly database?: string;
  readonly onClose: () => void;
}): VNode {
  const [database, setDatabase] = useState(props.database ?? "");
  const [collection, setCollection] = useState("");
  const [draft, setDraft] = useState(ORDINARY);
  const options = optionsOfDraft(draft);
  const isNew = props.database === undefined;
  const name = { database: database.trim(), collection: collection.trim() };
  return (
    <FormDialog
      title={isNew ? "New database" : "New collection"}
      action="Create"
      canSubmit={name.database !== "" && name.collection !== "" && options !== undefined}
      onClose={props.onClose}
      onSubmit={async (api) => {
        const { status } = await api.call("PUT", collectionPath(name), {
          body: exactBody(options),
        });
        if (status !== 201)
          throw new Error(`a collection with this name already exists in ${name.database}`);
        navigate(hrefOf(["data", name.database, name.collection]));
      }}
    >
      {isNew && <TextField label="Database" value={database} onValue={setDatabase} />}
      <TextField
        label="Collection"
        hint={isNew ? "A new database needs a first collection." : undefined}
        value={collection}
        onValue={setCollection}
      />
      <KindFields draft={draft} onDraft={setDraft} />
    </FormDialog>
  );
}
