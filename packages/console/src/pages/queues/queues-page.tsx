import type { QueueStats } from "@kvs/protocol";
import { type VNode } from "preact";
import { path } from "../../api/api.ts";
import { useLoad } from "../../api/use-load.ts";
import { hrefOf, navigate, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { SelectField } from "../../ui/field.tsx";
import { formatCount, formatDuration } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { ShowMore, useShown } from "../data/catalog.tsx";
import { JobsPage, STATES } from "./jobs-page.tsx";

/** A queue whose jobs the role may not read has no figures. */
interface Listed extends Partial<QueueStats> {
  readonly name: string;
}

/** `#/queues`, `#/queues/DATABASE` and `#/queues/DATABASE/QUEUE`. They do not reload by themselves, because a count reads an entry for each job. */
export function QueuesPage(): VNode {
  const [, database = "", queue] = useRoute().segments;
  if (!queue) return <Overview chosen={database} />;
  return <JobsPage key={`${database}/${queue}`} database={database} queue={queue} />;
}

function Overview({ chosen }: { readonly chosen: string }): VNode {
  const databases = useLoad((api, signal) => api.get<string[]>("/databases", { signal }), []);
  const names = databases.value;
  const database = chosen || (names && (names[0] ?? "default"));
  const queues = useLoad(
    async (api, signal) =>
      database ? api.get<Listed[]>(path`/databases/${database}/queues`, { signal }) : undefined,
    [database],
  );
  const reload = (): void => {
    databases.reload();
    queues.reload();
  };
  return (
    <Page
      title="Queues"
      actions={
        <Button icon="refresh" isBusy={queues.isLoading} onClick={reload}>
          Reload
        </Button>
      }
    >
      {database === undefined ? (
        <ErrorNotice error={databases.error} />
      ) : (
        <>
          <div class="row fields">
            <SelectField
              label="Database"
              value={database}
              options={[...new Set(names).add(database)]}
              onValue={(name) => navigate(hrefOf(["queues", name]))}
            />
          </div>
          <Loaded load={queues}>{(all) => <Queues database={database} queues={all!} />}</Loaded>
        </>
      )}
    </Page>
  );
}

function Queues({ database, queues }: { database: string; queues: readonly Listed[] }): VNode {
  const shown = useShown(queues);
  const link = ({ name, failed }: Listed): VNode => (
    <a href={hrefOf(["queues", database, name], { state: failed ? "failed" : "ready" })}>{name}</a>
  );
  const columns: Column<Listed>[] = [
    { title: "Name", kind: "wide", cell: link },
    ...STATES.map(({ id, title }): Column<Listed> => ({
      title,
      kind: "number",
      cell: ({ [id]: count }) => (count === undefined ? "" : formatCount(count)),
    })),
    {
      title: "Longest wait",
      kind: "number",
      cell: ({ ready, oldestMs = 0 }) => (ready ? formatDuration(oldestMs) : ""),
    },
  ];
  const empty = (
    <EmptyState icon="list" title="This database has no queues">
      A queue is created when you add its first job: <code>db.queue("mail").add(data)</code>
    </EmptyState>
  );
  return (
    <>
      <Table
        label="Queues"
        rows={shown.items}
        keyOf={({ name }) => name}
        columns={columns}
        empty={empty}
      />
      <ShowMore shown={shown} />
    </>
  );
}
