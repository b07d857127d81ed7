import { type VNode } from "preact";
import { useRoute } from "../../app/route.ts";
import { CollectionPage } from "./collection-page.tsx";
import { LazyView } from "./lazy-view.tsx";

const loadDatabases = async () => (await import("./databases-page.tsx")).DatabasesPage;
const loadDatabase = async () => (await import("./database-page.tsx")).DatabasePage;

/** `#/data`, `#/data/DATABASE` and `#/data/DATABASE/COLLECTION`. The first rows of a collection wait for no further code. */
export function DataPage(): VNode {
  const [, database, collection] = useRoute().segments;
  if (!database) return <LazyView load={loadDatabases} props={{}} />;
  if (!collection) return <LazyView key={database} load={loadDatabase} props={{ database }} />;
  return (
    <CollectionPage key={`${database}/${collection}`} database={database} collection={collection} />
  );
}
