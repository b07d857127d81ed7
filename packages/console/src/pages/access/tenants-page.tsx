import { formatSize } from "@kvs/env/internal";
import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api, path } from "../../api/api.ts";
import { useAction } from "../../api/use-action.ts";
import { useLoad } from "../../api/use-load.ts";
import { useUnsavedWork } from "../../app/unsaved-work.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Confirmation, Dialog, FormDialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { TextField } from "../../ui/field.tsx";
import { formatCount } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { Name, RowActions } from "./account-fields.tsx";
import { changeListed } from "./change-listed.ts";
import {
  type Credentials,
  QUOTA_FIELDS,
  QUOTA_NAMES,
  type Tenant,
  changedQuotas,
  draftOfQuotas,
} from "./tenants.ts";

type Task =
  | { readonly type: "new" }
  | { readonly type: "edit" | "suspend" | "resume" | "drop"; readonly tenant: Tenant };

/** A cluster may have 50,000 tenants, and the table draws every row. */
const ROWS_MAX = 200;

const STATES = {
  active: { title: "active", kind: "success" },
  readOnly: { title: "read-only", kind: "warning" },
  suspended: { title: "suspended", kind: "warning" },
  moved: { title: "moved", kind: "plain" },
  dropping: { title: "being dropped", kind: "danger" },
} as const;

const COLUMNS: readonly Column<Tenant>[] = [
  { title: "Name", cell: ({ name }) => <Name name={name} /> },
  {
    title: "State",
    kind: "wide",
    cell: ({ state, movedTo }) => (
      <>
        <Badge kind={STATES[state].kind}>{STATES[state].title}</Badge>
        {movedTo !== undefined && ` to ${movedTo}`}
      </>
    ),
  },
  {
    title: "Storage",
    kind: "number",
    cell: ({ storageBytes, quotas: { storageBytes: max } }) => (
      <>
        {max !== undefined && storageBytes >= max && <Badge kind="danger">full</Badge>}{" "}
        <Used used={formatSize(storageBytes)} quota={max && `of ${formatSize(max)}`} />
      </>
    ),
  },
  {
    title: "Requests",
    kind: "number",
    cell: ({ usage, quotas: { requestsPerSecond: max } }) => (
      <Used used={formatCount(usage.requests)} quota={max && `up to ${formatCount(max)}/s`} />
    ),
  },
  {
    title: "Traffic",
    kind: "number",
    cell: ({ usage, quotas: { bytesPerSecond: max } }) => (
      <Used
        used={`${formatSize(usage.bytesIn)} in, ${formatSize(usage.bytesOut)} out`}
        quota={max && `up to ${formatSize(max)}/s`}
      />
    ),
  },
];

export function TenantsPage(): VNode {
  const tenants = useLoad((api, signal) => api.get<Tenant[]>("/tenants", { signal }), []);
  const [task, setTask] = useState<Task>();
  const [credentials, setCredentials] = useState<Credentials>();
  const close = (): void => {
    setTask(undefined);
    tenants.reload();
  };
  const actions = tenants.value && (
    <>
      <Button icon="refresh" label="Reload" isBusy={tenants.isLoading} onClick={tenants.reload} />
      <Button kind="primary" icon="plus" onClick={() => setTask({ type: "new" })}>
        New tenant
      </Button>
    </>
  );
  const description = "A tenant is a database with its own logins, quotas and metered usage.";
  return (
    <Page title="Tenants" description={description} actions={actions}>
      <Loaded load={tenants}>{(all) => <TenantTable all={all} onTask={setTask} />}</Loaded>
      {task?.type === "new" && <QuotaDialog onCreated={setCredentials} onClose={close} />}
      {task !== undefined && task.type !== "new" && <TaskDialog {...task} onClose={close} />}
      {task === undefined && credentials !== undefined && (
        <CredentialsDialog credentials={credentials} onClose={() => setCredentials(undefined)} />
      )}
    </Page>
  );
}

function TenantTable(props: { all: readonly Tenant[]; onTask: (task: Task) => void }): VNode {
  const { all, onTask } = props;
  const [wanted, setWanted] = useState("");
  if (all.length === 0) {
    return (
      <EmptyState icon="table" title="There are no tenants">
        Create a tenant for each customer. Each tenant gets its own connection string.
      </EmptyState>
    );
  }
  const found = all.filter(({ name }) => name.toLowerCase().includes(wanted.trim().toLowerCase()));
  const actionsOf = (tenant: Tenant): VNode => {
    const { name, state } = tenant;
    const isActive = state === "active";
    return (
      <>
        {state !== "moved" && state !== "dropping" && (
          <Button
            kind="quiet"
            isSmall
            icon={isActive ? "lock" : "play"}
            label={`${isActive ? "Suspend" : "Resume"} ${name}`}
            onClick={() => onTask({ type: isActive ? "suspend" : "resume", tenant })}
          />
        )}
        <RowActions
          name={name}
          removal="Drop"
          onEdit={() => onTask({ type: "edit", tenant })}
          onRemove={() => onTask({ type: "drop", tenant })}
        />
      </>
    );
  };
  return (
    <>
      <TextField type="search" label="Find a tenant" value={wanted} onValue={setWanted} />
      <Table
        label="Tenants"
        rows={found.slice(0, ROWS_MAX)}
        keyOf={({ name }) => name}
        columns={[...COLUMNS, { title: "Actions", kind: "actions", cell: actionsOf }]}
        empty={<Notice>No tenant matches your search.</Notice>}
      />
      {found.length > ROWS_MAX && (
        <Notice>
          Showing the first {ROWS_MAX} of {formatCount(found.length)} tenants. Search by name to
          find others.
        </Notice>
      )}
    </>
  );
}

function Used({ used, quota }: { used: string; quota: string | 0 | undefined }): VNode {
  return (
    <>
      {used} {typeof quota === "string" && <div class="muted">{quota}</div>}
    </>
  );
}

function TaskDialog(props: Extract<Task, { tenant: Tenant }> & { onClose: () => void }): VNode {
  const { type, tenant, onClose } = props;
  const { name } = tenant;
  const setState = (state: string) => (api: Api) =>
    changeListed(api, "PUT", path`/tenants/${name}/state`, { seen: tenant, body: { state } });
  if (type === "edit") return <QuotaDialog tenant={tenant} onClose={onClose} />;
  if (type === "resume") {
    return (
      <FormDialog
        title="Resume the tenant"
        action="Resume"
        onSubmit={setState("active")}
        onClose={onClose}
      >
        <div>
          The accounts of <Name name={name} /> will be able to read and write again.
        </div>
      </FormDialog>
    );
  }
  if (type === "suspend") {
    return (
      <Confirmation
        title="Suspend the tenant"
        action="Suspend"
        onSubmit={setState("suspended")}
        onClose={onClose}
      >
        The accounts of <Name name={name} /> will be disconnected and denied access until you resume
        the tenant. Its data is kept.
      </Confirmation>
    );
  }
  return (
    <Confirmation
      title="Drop the tenant"
      action="Drop"
      typed={name}
      onSubmit={(api) => changeListed(api, "DELETE", path`/tenants/${name}`, { seen: tenant })}
      onClose={onClose}
    >
      This deletes the tenant <Name name={name} /> with all its data, accounts and usage statistics.
    </Confirmation>
  );
}

function QuotaDialog(props: {
  tenant?: Tenant;
  onCreated?: (credentials: Credentials) => void;
  onClose: () => void;
}): VNode {
  const { tenant } = props;
  const [name, setName] = useState("");
  const [draft, setDraft] = useState(draftOfQuotas(tenant?.quotas ?? {}));
  const save = async (api: Api): Promise<void> => {
    const quotas = changedQuotas(tenant?.quotas ?? {}, draft);
    if (tenant !== undefined)
      await changeListed(api, "PATCH", path`/tenants/${tenant.name}/quotas`, {
        seen: tenant,
        body: quotas,
      });
    else {
      const body = { quotas };
      props.onCreated!(await api.put<Credentials>(path`/tenants/${name.trim()}`, { body }));
    }
  };
  return (
    <FormDialog
      title={tenant ? `Quotas of ${tenant.name}` : "New tenant"}
      action={tenant ? "Save" : "Create"}
      canSubmit={tenant !== undefined || name.trim() !== ""}
      onSubmit={save}
      onClose={props.onClose}
    >
      {tenant === undefined && <TextField label="Name" value={name} onValue={setName} />}
      <p class="muted">
        Leave a quota empty for no limit. Rate and connection limits apply per node.
      </p>
      {QUOTA_NAMES.map((quota) => (
        <TextField
          key={quota}
          label={QUOTA_FIELDS[quota].title}
          placeholder={`such as ${QUOTA_FIELDS[quota].example}`}
          value={draft[quota]}
          onValue={(text) => setDraft((old) => ({ ...old, [quota]: text }))}
        />
      ))}
    </FormDialog>
  );
}

function CredentialsDialog(props: { credentials: Credentials; onClose: () => void }): VNode {
  const { user, password, url, mongodbUrl } = props.credentials;
  useUnsavedWork("The new password cannot be shown again.");
  return (
    <Dialog title={`Credentials for ${user}`} isWide onClose={props.onClose}>
      <Notice kind="warning">
        Copy these now. The server does not store the password, and cannot show it again.
      </Notice>
      <Secret title="Password" text={password} />
      <Secret title="Connection string" text={url} />
      {mongodbUrl !== undefined && <Secret title="MongoDB connection string" text={mongodbUrl} />}
      <div class="dialog-buttons">
        <Button kind="primary" onClick={props.onClose}>
          Done
        </Button>
      </div>
    </Dialog>
  );
}

function Secret({ title, text }: { title: string; text: string }): VNode {
  const [isCopied, setCopied] = useState(false);
  const copy = useAction(async () => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
  });
  return (
    <div role="group" aria-label={title}>
      <div class="row">
        <strong>{title}</strong>
        {isSecureContext && (
          <Button
            kind="quiet"
            isSmall
            icon={isCopied ? "check" : "copy"}
            onClick={() => copy.run()}
          >
            {isCopied ? "Copied" : "Copy"}
          </Button>
        )}
      </div>
      <pre class="card access-secret">{text}</pre>
      <ErrorNotice error={copy.error} />
    </div>
  );
}
