import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { CheckField, SelectField, TextField } from "../../ui/field.tsx";
import { formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { Page } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { explainFailure } from "../queries/nodes.ts";
import { Name } from "./account-fields.tsx";
import type { AuditPage } from "@kvs/protocol";

/** docs/formats/audit.md lists the members. */
interface AuditRecord {
  readonly seq: number;
  readonly time: string;
  readonly category: string;
  readonly action: string;
  readonly outcome?: string;
  readonly user?: string;
  readonly address?: string;
  readonly method?: string;
  readonly database?: string;
  readonly change?: object;
  readonly details?: object;
}

interface Found extends Omit<AuditPage, "lines"> {
  readonly records: readonly AuditRecord[];
}

/** The members of the URL's query that go to the server. */
const FILTERS = ["node", "user", "database", "category", "action", "failed"] as const;
type Filter = Readonly<Record<(typeof FILTERS)[number], string>>;

const CATEGORIES = [{ value: "", title: "all" }, "login", "admin", "write", "read", "server"];
/** Members that have a column, or that only the whole record shows. */
const NOT_IN_SUMMARY = new Set(
  "seq time node category action outcome user userType address connection client batch hash previous format effect until".split(
    " ",
  ),
);
const SUMMARY_CHARACTERS_MAX = 300;

const COLUMNS: readonly Column<AuditRecord>[] = [
  { title: "Time", cell: ({ time }) => formatTime(Date.parse(time)) },
  { title: "User", cell: ({ user }) => user && <Name name={user} /> },
  { title: "Category", cell: ({ category }) => category },
  { title: "Action", cell: ({ action }) => action },
  {
    title: "Outcome",
    cell: ({ outcome }) =>
      outcome && <Badge kind={outcome === "ok" ? "success" : "danger"}>{outcome}</Badge>,
  },
  { title: "Address", cell: ({ address }) => address },
  {
    title: "Details",
    kind: "wide",
    cell: (record) => <div class="access-summary muted">{summaryOf(record)}</div>,
  },
];

export function AuditPage(): VNode {
  const { query } = useRoute();
  const filter = Object.fromEntries(FILTERS.map((name) => [name, query.get(name) ?? ""])) as Filter;
  const asked = Object.fromEntries([...FILTERS, "before"].map((name) => [name, query.get(name)]));
  const load = useLoad(
    (api, signal) =>
      api.get<Found>("/audit", { query: asked, signal }).catch((error: unknown) => {
        if (filter.node === "" || !isApiError(error, "HTTP_NOT_FOUND")) throw error;
        throw new Error(explainFailure({ node: filter.node, error }), { cause: error });
      }),
    [JSON.stringify(asked)],
  );
  const search = (changed: Filter): void => {
    changeQuery({ ...changed, before: undefined });
    if (!query.has("before") && FILTERS.every((name) => changed[name] === filter[name]))
      load.reload();
  };
  return (
    <Page
      title="Audit log"
      description="Each node records the requests that it receives. The newest records are shown first."
    >
      {load.value?.isOn !== false && <FilterForm filter={filter} onSearch={search} />}
      <Loaded load={load}>
        {(page) =>
          page.isOn ? (
            <Records page={page} isNewest={!query.has("before")} />
          ) : (
            <EmptyState icon="list" title={`${page.node} has no audit log`}>
              Start the server with <code>--audit-dir FOLDER</code> to record logins, denied
              requests and administrative actions.
            </EmptyState>
          )
        }
      </Loaded>
    </Page>
  );
}

function FilterForm(props: { filter: Filter; onSearch: (filter: Filter) => void }): VNode {
  // What is typed belongs to one filter of the URL. Back, which shows another, drops it.
  const shown = JSON.stringify(props.filter);
  const [typed, setTyped] = useState({ shown, draft: props.filter });
  const draft = typed.shown === shown ? typed.draft : props.filter;
  const bind = (name: keyof Filter): { value: string; onValue: (text: string) => void } => ({
    value: draft[name],
    onValue: (text) => setTyped({ shown, draft: { ...draft, [name]: text } }),
  });
  const cluster = useLoad(
    (api, signal) =>
      api.get<{ nodeName: string; members: { name: string }[] }>("/cluster", { signal }),
    [],
  ).value;
  const submit = (event: Event): void => {
    event.preventDefault();
    setTyped({ shown: "", draft });
    props.onSearch(Object.fromEntries(FILTERS.map((name) => [name, draft[name].trim()])) as Filter);
  };
  return (
    <form class="row fields access-filter" role="search" onSubmit={submit}>
      {cluster !== undefined && cluster.members.length > 1 && (
        <SelectField
          label="Node"
          options={cluster.members.map(({ name }) => name)}
          {...bind("node")}
          value={draft.node || cluster.nodeName}
        />
      )}
      <TextField label="User" {...bind("user")} />
      <TextField label="Database" {...bind("database")} />
      <SelectField label="Category" options={CATEGORIES} {...bind("category")} />
      <TextField label="Action" {...bind("action")} />
      <CheckField
        label="Only failures"
        value={draft.failed === "true"}
        onValue={(isOn) => bind("failed").onValue(isOn ? "true" : "")}
      />
      <Button type="submit" kind="primary" icon="search">
        Search
      </Button>
    </form>
  );
}

function Records({ page: { records, next }, isNewest }: { page: Found; isNewest: boolean }): VNode {
  const [shown, setShown] = useState<AuditRecord>();
  const actionsOf = (record: AuditRecord): VNode => (
    <Button
      kind="quiet"
      isSmall
      icon="right"
      label={`Show record ${record.seq}`}
      onClick={() => setShown(record)}
    />
  );
  return (
    <>
      <Table
        label="Audit records"
        rows={records}
        keyOf={({ seq }) => seq}
        columns={[...COLUMNS, { title: "Actions", kind: "actions", cell: actionsOf }]}
        empty={
          <EmptyState icon="search" title="No record matches">
            {next === undefined
              ? "Names must match exactly. Reads and writes are recorded only if --audit-rules includes them."
              : "Each search covers only part of the log. Click Older to continue."}
          </EmptyState>
        }
      />
      <div class="row">
        {!isNewest && <Button onClick={() => changeQuery({ before: undefined })}>Newest</Button>}
        {next !== undefined && <Button onClick={() => changeQuery({ before: next })}>Older</Button>}
      </div>
      {shown && (
        <Dialog isWide title={`Record ${shown.seq}`} onClose={() => setShown(undefined)}>
          <pre class="card">{JSON.stringify(shown, undefined, 2)}</pre>
        </Dialog>
      )}
    </>
  );
}

/** One line, in which `change` and `details` give their members. A text that could pass for several members is quoted. */
function summaryOf(record: AuditRecord): string {
  const { change, details, method, database, ...others } = record;
  // Requests about the whole server name the database `default`, which says nothing.
  const isOfServer =
    change !== undefined || record.action === "accounts" || record.action === "auditRecords";
  return [change, { database: isOfServer ? undefined : database }, others, details, { method }]
    .flatMap((members) =>
      Object.entries(members ?? {}).filter(
        ([name]) => members === change || !NOT_IN_SUMMARY.has(name),
      ),
    )
    .filter(([, value]) => value !== undefined)
    .map(
      ([name, value]) =>
        `${name}=${typeof value === "string" && /^[\w.@-]+$/.test(value) ? value : JSON.stringify(value)}`,
    )
    .join(" ")
    .slice(0, SUMMARY_CHARACTERS_MAX);
}
