import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api } from "../../api/api.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { CheckField, SelectField, TextField } from "../../ui/field.tsx";
import { formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { type NodeAnswers, askNodes, explainFailure, toNode } from "../queries/nodes.ts";
import { Name } from "./account-fields.tsx";
import { type AuditRecord, type NodeLog, needsMore, summaryOf, takePage } from "./audit-records.ts";

/** The members of the URL's query. */
const FILTERS = ["node", "user", "database", "category", "action", "failed", "views"] as const;
type Filter = Readonly<Record<(typeof FILTERS)[number], string>>;

const CATEGORIES = [{ value: "", title: "all" }, "login", "admin", "write", "read", "server"];

const COLUMNS: readonly Column<AuditRecord>[] = [
  { title: "Time", cell: ({ time }) => formatTime(Date.parse(time)) },
  { title: "User", cell: ({ user }) => user && <Name name={user} /> },
  { title: "Node", cell: ({ node }) => node },
  { title: "Action", cell: ({ action }) => (action === "http" ? "http login" : action) },
  {
    title: "Outcome",
    cell: ({ outcome }) =>
      outcome && <Badge kind={outcome === "ok" ? "success" : "danger"}>{outcome}</Badge>,
  },
  {
    title: "Details",
    kind: "wide",
    cell: (record) => <div class="access-summary muted">{summaryOf(record)}</div>,
  },
];

interface Found {
  readonly records: readonly AuditRecord[];
  /** What the page of older records continues with. */
  readonly rest: readonly NodeLog[];
  readonly failures: NodeAnswers<unknown>["failures"];
  /** The nodes that have answered, and have no audit log. */
  readonly withoutLog: readonly string[];
  readonly hasLog: boolean;
}

export function AuditPage(): VNode {
  const { query } = useRoute();
  const filter = Object.fromEntries(FILTERS.map((name) => [name, query.get(name) ?? ""])) as Filter;
  const asked = JSON.stringify(filter);
  const [paging, setPaging] = useState<{ readonly asked: string; readonly newer: Found }>();
  const newer = paging?.asked === asked ? paging.newer : undefined;
  const load = useLoad((api, signal) => loadPage(api, filter, newer, signal), [asked, newer]);
  const showNewest = (): void => {
    setPaging(undefined);
    load.reload();
  };
  const search = (changed: Filter): void => {
    changeQuery(changed);
    if (JSON.stringify(changed) === asked) showNewest();
    else setPaging(undefined);
  };
  return (
    <Page title="Audit log" description="The records of all nodes, newest first.">
      <FilterForm filter={filter} onSearch={search} />
      <Loaded load={load}>
        {(page) => (
          <>
            <Gaps page={page} />
            {page.hasLog && <Records page={page} />}
            <div class="row">
              {newer !== undefined && <Button onClick={showNewest}>Newest</Button>}
              {page.rest.length > 0 && (
                <Button onClick={() => setPaging({ asked, newer: page })}>Older</Button>
              )}
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}

/** Each node records only the requests that it executes, so a change that was sent to a follower is in the leader's log. */
async function loadPage(
  api: Api,
  { node: chosen, views, ...filter }: Filter,
  newer: Found | undefined,
  signal: AbortSignal,
): Promise<Found> {
  const given = Object.fromEntries(Object.entries(filter).filter(([, text]) => text !== ""));
  const query = { ...given, skipViews: views !== "true" && filter.action === "" };
  if (newer === undefined) {
    const read = (to: ReturnType<typeof toNode>): Promise<NodeLog> =>
      api.get<NodeLog>("/audit", { ...to, query: { ...query, ...to.query } });
    const { answers, failures } = await askNodes(api, signal, read, chosen || undefined);
    const logs = answers.map(({ value }) => value);
    const withoutLog = logs.filter(({ isOn }) => !isOn).map(({ node }) => node);
    return { ...takePage(logs), failures, withoutLog, hasLog: withoutLog.length < logs.length };
  }
  const failures = [...newer.failures];
  const extend = async (log: NodeLog): Promise<NodeLog> => {
    const to = toNode(log.node, signal);
    try {
      const more = await api.get<NodeLog>("/audit", {
        ...to,
        query: { ...query, ...to.query, before: log.next },
      });
      return { ...more, records: [...log.records, ...more.records] };
    } catch (error) {
      failures.push({ node: log.node, error });
      return { ...log, next: undefined };
    }
  };
  const logs = await Promise.all(
    newer.rest.map(async (log) => (needsMore(log) ? extend(log) : log)),
  );
  return { ...newer, ...takePage(logs), failures };
}

/** Says whose records are missing. */
function Gaps({ page: { failures, withoutLog, hasLog } }: { page: Found }): VNode {
  const title = `${withoutLog.join(", ")} ${withoutLog.length === 1 ? "has" : "have"} no audit log`;
  return (
    <>
      {failures.map((failure) => (
        <Notice key={failure.node} kind="warning">
          {explainFailure(failure)} Its records are missing here.
        </Notice>
      ))}
      {hasLog ? (
        withoutLog.length > 0 && <Notice kind="warning">{title}.</Notice>
      ) : (
        <EmptyState icon="list" title={title}>
          Start the server with <code>--audit-dir FOLDER</code> to record logins, denied requests
          and administrative actions.
        </EmptyState>
      )}
    </>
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
    (api, signal) => api.get<{ members: { name: string }[] }>("/cluster", { signal }),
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
          options={[{ value: "", title: "all" }, ...cluster.members.map(({ name }) => name)]}
          {...bind("node")}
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
      <CheckField
        label="Page views"
        value={draft.views === "true"}
        onValue={(isOn) => bind("views").onValue(isOn ? "true" : "")}
      />
      <Button type="submit" kind="primary" icon="search">
        Search
      </Button>
    </form>
  );
}

function Records({ page: { records, rest } }: { page: Found }): VNode {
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
        keyOf={({ node, seq }) => `${node} ${seq}`}
        columns={[...COLUMNS, { title: "Actions", kind: "actions", cell: actionsOf }]}
        empty={
          <EmptyState icon="search" title="No record matches">
            {rest.length === 0
              ? "Names must match exactly. Reads and writes are recorded only if --audit-rules includes them."
              : "Each search covers only part of the log. Click Older to continue."}
          </EmptyState>
        }
      />
      {shown && (
        <Dialog isWide title={`Record ${shown.seq}`} onClose={() => setShown(undefined)}>
          <pre class="card">{JSON.stringify(shown, undefined, 2)}</pre>
        </Dialog>
      )}
    </>
  );
}
