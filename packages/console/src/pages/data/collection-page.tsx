import { type ComponentType, type VNode } from "preact";
import { type CollectionOptions, ShownOptions, loadOptions } from "../../api/collection-options.ts";
import { type CollectionName } from "../../api/documents.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { changeQuery, hrefOf, useRoute } from "../../app/route.ts";
import { EmptyState } from "../../ui/empty-state.tsx";
import { Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { describeKind } from "./collection-kind.tsx";
import { DocumentsTab } from "./documents-tab.tsx";
import { LazyView } from "./lazy-view.tsx";

interface Tab {
  /** The value of `tab` in the URL. */
  readonly id: string;
  readonly title: string;
  readonly load?: () => Promise<ComponentType<CollectionName>>;
}

const TABS: readonly Tab[] = [
  { id: "documents", title: "Documents" },
  {
    id: "chart",
    title: "Chart",
    load: async () => (await import("../series/chart-tab.tsx")).ChartTab,
  },
  {
    id: "schema",
    title: "Schema",
    load: async () => (await import("../schema/schema-tab.tsx")).SchemaTab,
  },
  {
    id: "map",
    title: "Map",
    load: async () => (await import("../map/map-tab.tsx")).MapTab,
  },
  {
    id: "search",
    title: "Search",
    load: async () => (await import("../search/search-tab.tsx")).SearchTab,
  },
  {
    id: "pipeline",
    title: "Pipeline",
    load: async () => (await import("../queries/pipeline-tab.tsx")).PipelineTab,
  },
  {
    id: "explain",
    title: "Explain",
    load: async () => (await import("../queries/explain-tab.tsx")).ExplainTab,
  },
  {
    id: "indexes",
    title: "Indexes",
    load: async () => (await import("../queries/indexes-tab.tsx")).IndexesTab,
  },
  {
    id: "rules",
    title: "Rules",
    load: async () => (await import("../rules/rules-tab.tsx")).RulesTab,
  },
  {
    id: "as",
    title: "View as",
    load: async () => (await import("../rules/view-as-tab.tsx")).ViewAsTab,
  },
  {
    id: "changes",
    title: "Changes",
    load: async () => (await import("./changes-tab.tsx")).ChangesTab,
  },
  {
    id: "import",
    title: "Import",
    load: async () => (await import("./import-form.tsx")).ImportForm,
  },
];

const NO_OPTIONS: CollectionOptions = {};

export function CollectionPage(name: CollectionName): VNode {
  const { query } = useRoute();
  const chosen = query.get("tab");
  const load = useLoad((api, signal) => loadOptions(api, name, signal), []);
  const options = load.isLoading ? undefined : (load.value ?? NO_OPTIONS);
  const hidden = hiddenTabsOf(options, useReadOnly(name));
  const tabs = TABS.filter(({ id }) => !hidden.includes(id) || id === chosen);
  const tab = tabs.find(({ id }) => id === chosen) ?? tabs[0]!;
  const parents = [
    { title: "Databases", href: hrefOf(["data"]) },
    { title: name.database, href: hrefOf(["data", name.database]) },
  ];
  if (options?.viewOn !== undefined)
    return (
      <Page title={name.collection} parents={parents}>
        <EmptyState icon="table" title="This is a view">
          Views are read-only, and can be read only through MongoDB drivers. This view's documents
          come from <a href={hrefOf(["data", name.database, options.viewOn])}>{options.viewOn}</a>.
        </EmptyState>
      </Page>
    );
  return (
    <Page title={name.collection} parents={parents} description={options && describeKind(options)}>
      <Tabs
        label="Views of the collection"
        tabs={tabs}
        selected={tab.id}
        onSelect={(id) => changeQuery({ tab: id })}
      >
        {query.has("at") && tab.id !== "documents" && (
          <Notice>This tab shows current data. Only the Documents tab can show past data.</Notice>
        )}
        <ShownOptions.Provider value={options}>
          {tab.load === undefined ? (
            <DocumentsTab {...name} />
          ) : (
            <LazyView load={tab.load} props={name} />
          )}
        </ShownOptions.Provider>
      </Tabs>
    </Page>
  );
}

function hiddenTabsOf(options: CollectionOptions | undefined, isReadOnly: boolean): string[] {
  // A time series has a chart, and cannot have a search index.
  const absent = options?.timeseries === undefined ? "chart" : "search";
  return isReadOnly ? [absent, "import"] : [absent];
}
