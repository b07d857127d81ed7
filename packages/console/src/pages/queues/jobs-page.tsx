import type { JobDescription, JobState, QueueStats } from "@kvs/protocol";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api, path } from "../../api/api.ts";
import { exactAnswer } from "../../api/documents.ts";
import { useLoad } from "../../api/use-load.ts";
import { useReadOnly } from "../../api/use-read-only.ts";
import { changeQuery, hrefOf, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { Confirmation, Dialog, FormDialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatCount, formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { Value, ValueTree } from "../../ui/value-tree.tsx";
import { UndoAdvice } from "../data/past-bar.tsx";

type Action = "Retry" | "Purge";

interface State {
  readonly id: JobState;
  readonly title: string;
  readonly timeTitle: string;
  readonly actions: readonly Action[];
}

export const STATES: readonly State[] = [
  { id: "ready", title: "Ready", timeTitle: "Due since", actions: ["Purge"] },
  { id: "delayed", title: "Delayed", timeTitle: "Due at", actions: ["Retry", "Purge"] },
  { id: "running", title: "Running", timeTitle: "Started at", actions: [] },
  { id: "failed", title: "Failed", timeTitle: "Failed at", actions: ["Retry", "Purge"] },
];

const ICONS = { Retry: "play", Purge: "trash" } as const;

/** Without a key, it is about all jobs of the state. */
interface Change {
  readonly action: Action;
  readonly state: JobState;
  readonly key?: string;
}

/** The jobs of one queue, with a tab for each state. */
export function JobsPage({ database, queue }: { database: string; queue: string }): VNode {
  const chosen = useRoute().query.get("state");
  const state = STATES.find(({ id }) => id === chosen) ?? STATES[0]!;
  const stats = useLoad(
    (api, signal) => api.get<QueueStats>(queuePath(database, queue), { signal }),
    [],
  );
  const jobs = useLoad(
    (api, signal) => {
      const exact = exactAnswer<{ items: JobDescription[] }>();
      const query = { ...exact.query, state: state.id };
      return api.get(`${queuePath(database, queue)}/jobs`, { ...exact, query, signal });
    },
    [state],
  );
  const isReadOnly = useReadOnly({ database, collection: `_kvs.queue.${queue}` });
  const offered = isReadOnly ? { ...state, actions: [] } : state;
  const [change, setChange] = useState<Change>();
  const [outcome, setOutcome] = useState<string>();
  const reload = (text?: string): void => {
    setOutcome(text);
    stats.reload();
    jobs.reload();
  };
  return (
    <Page
      title={queue}
      parents={[{ title: `Queues of ${database}`, href: hrefOf(["queues", database]) }]}
      actions={
        <Button icon="refresh" isBusy={stats.isLoading} onClick={() => reload()}>
          Reload
        </Button>
      }
    >
      {outcome !== undefined && <Notice>{outcome}</Notice>}
      <Loaded load={stats}>
        {(counts) => (
          <Tabs
            label="States of jobs"
            tabs={STATES.map(({ id, title }) => ({
              id,
              title: `${title} ${formatCount(counts[id])}`,
            }))}
            selected={state.id}
            onSelect={(id) => {
              changeQuery({ state: id });
              stats.reload();
            }}
          >
            <Loaded load={jobs}>
              {({ items }) => (
                <Jobs state={offered} jobs={items} count={counts[state.id]} onChange={setChange} />
              )}
            </Loaded>
          </Tabs>
        )}
      </Loaded>
      {change && (
        <ChangeDialog
          {...{ database, queue, change }}
          onDone={reload}
          onClose={() => setChange(undefined)}
        />
      )}
    </Page>
  );
}

interface JobsProps {
  readonly state: State;
  readonly jobs: readonly JobDescription[];
  readonly count: number;
  readonly onChange: (change: Change) => void;
}

function Jobs({
  state: { id: state, timeTitle, actions },
  jobs,
  count,
  onChange,
}: JobsProps): VNode {
  const [opened, setOpened] = useState<JobDescription>();
  if (jobs.length === 0) return <EmptyState icon="list" title={`There are no ${state} jobs`} />;
  const buttons = (job: JobDescription): VNode => (
    <>
      <Button
        isSmall
        kind="quiet"
        icon="search"
        label={`Show ${job.key}`}
        onClick={() => setOpened(job)}
      />
      {actions.map((action) => (
        <Button
          key={action}
          isSmall
          kind="quiet"
          icon={ICONS[action]}
          label={`${action} ${job.key}`}
          onClick={() => onChange({ action, state, key: job.key })}
        />
      ))}
    </>
  );
  const columns: Column<JobDescription>[] = [
    { title: "Key", kind: "name", cell: ({ key }) => key },
    { title: "Data", cell: ({ data }) => <Value value={data} charactersMax={24} /> },
    { title: "Last error", kind: "wide", cell: ({ error }) => /.{0,200}/u.exec(error ?? "")![0] },
    { title: "Attempts", kind: "number", cell: ({ attempt }) => formatCount(attempt) },
    {
      title: timeTitle,
      kind: "number",
      cell: (job) => formatTime(Number(job.failedAt ?? job.startedAt ?? job.runAt)),
    },
    { title: "Actions", kind: "actions", cell: buttons },
  ];
  return (
    <>
      <div class="row">
        <span class="grow muted">
          {count > jobs.length && `Showing ${jobs.length} of ${formatCount(count)} jobs`}
        </span>
        {actions.map((action) => (
          <Button key={action} icon={ICONS[action]} onClick={() => onChange({ action, state })}>
            {action} all {state}
          </Button>
        ))}
      </div>
      <Table label="Jobs" rows={jobs} keyOf={({ key }) => key} columns={columns} />
      {opened && <JobDialog job={opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

function JobDialog({ job, onClose }: { job: JobDescription; onClose: () => void }): VNode {
  const { key, error, ...rest } = job;
  return (
    <Dialog isWide title={`Job ${key}`} onClose={onClose}>
      <ValueTree label="Job" value={rest} openLevels={2} />
      {error !== undefined && <pre class="card">{error}</pre>}
    </Dialog>
  );
}

interface ChangeDialogProps {
  readonly database: string;
  readonly queue: string;
  readonly change: Change;
  readonly onDone: (outcome: string) => void;
  readonly onClose: () => void;
}

function ChangeDialog({ database, queue, change, onDone, onClose }: ChangeDialogProps): VNode {
  const { action, ...body } = change;
  const what = body.key === undefined ? `all ${body.state} jobs` : `the job ${body.key}`;
  const onSubmit = async (api: Api): Promise<void> => {
    const to = `${queuePath(database, queue)}/${action.toLowerCase()}`;
    const done = action === "Retry" ? "retried" : "purged";
    const { [done]: count } = await api.post<Record<typeof done, number>>(to, { body });
    onDone(`${formatCount(count)} ${count === 1 ? "job was" : "jobs were"} ${done}.`);
  };
  const form = { title: `${action} ${what}`, action, onSubmit, onClose };
  return action === "Retry" ? (
    <FormDialog {...form}>
      <p>
        This schedules {what} in <strong>{queue}</strong> to run now, and resets the attempt count.
      </p>
    </FormDialog>
  ) : (
    <Confirmation {...form} {...(body.key === undefined && { typed: queue })}>
      This removes {what} from <strong>{queue}</strong>.{" "}
      <UndoAdvice database={database}>
        {`Until then, Past can put back jobs in the collection _kvs.queue.${queue}.`}
      </UndoAdvice>
    </Confirmation>
  );
}

function queuePath(database: string, queue: string): string {
  return path`/databases/${database}/queues/${queue}`;
}
