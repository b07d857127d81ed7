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
import { SelectField, TextField } from "../../ui/field.tsx";
import { formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { AccountFields, Name, RoleBadges, RowActions } from "./account-fields.tsx";
import { type ApiKey, accountOf, changeOf, draftOf } from "./accounts.ts";
import { changeListed } from "./change-listed.ts";

type Task = { readonly type: "new" } | { readonly type: "edit" | "revoke"; readonly key: ApiKey };

const DAY_MS = 86_400_000;
const LIFETIMES = [
  { value: "1", title: "in a day" },
  { value: "30", title: "in 30 days" },
  { value: "90", title: "in 90 days" },
  { value: "365", title: "in a year" },
  { value: "never", title: "never" },
];

const COLUMNS: readonly Column<ApiKey>[] = [
  { title: "Name", cell: ({ name }) => <Name name={name} /> },
  { title: "Roles", kind: "wide", cell: ({ roles }) => <RoleBadges roles={roles} /> },
  { title: "Id", cell: ({ id }) => <code>{id}</code> },
  { title: "Created", cell: ({ createdAtMs }) => formatTime(createdAtMs) },
  {
    title: "Expires",
    cell({ expiresAtMs }) {
      if (expiresAtMs === undefined) return "never";
      return expiresAtMs > Date.now() ? (
        formatTime(expiresAtMs)
      ) : (
        <Badge kind="warning">expired</Badge>
      );
    },
  },
];

export function KeysPage(): VNode {
  const keys = useLoad((api, signal) => api.get<ApiKey[]>("/apiKeys", { signal }), []);
  const [task, setTask] = useState<Task>();
  const [secret, setSecret] = useState<string>();
  const close = (): void => {
    setTask(undefined);
    keys.reload();
  };
  const actionsOf = (key: ApiKey): VNode => (
    <RowActions
      name={key.name}
      removal="Revoke"
      onEdit={() => setTask({ type: "edit", key })}
      onRemove={() => setTask({ type: "revoke", key })}
    />
  );
  const actions = keys.value && (
    <Button kind="primary" icon="plus" onClick={() => setTask({ type: "new" })}>
      New key
    </Button>
  );
  return (
    <Page title="API keys" description="Applications use API keys to log in." actions={actions}>
      <Loaded load={keys}>
        {(rows) => (
          <Table
            label="API keys"
            rows={rows}
            keyOf={({ id }) => id}
            columns={[...COLUMNS, { title: "Actions", kind: "actions", cell: actionsOf }]}
            empty={
              <EmptyState icon="key" title="There are no API keys">
                Give each application its own key, with only the roles that it needs.
              </EmptyState>
            }
          />
        )}
      </Loaded>
      {task?.type === "new" && <KeyDialog onSecret={setSecret} onClose={close} />}
      {task?.type === "edit" && (
        <KeyDialog apiKey={task.key} onSecret={setSecret} onClose={close} />
      )}
      {task?.type === "revoke" && (
        <Confirmation
          title="Revoke the key"
          action="Revoke"
          onClose={close}
          onSubmit={(api) =>
            changeListed(api, "DELETE", path`/apiKeys/${task.key.name}`, { seen: task.key })
          }
        >
          Applications that use the key <Name name={task.key.name} /> will be disconnected and will
          not be able to log in again.
        </Confirmation>
      )}
      {task === undefined && secret !== undefined && (
        <SecretDialog secret={secret} onClose={() => setSecret(undefined)} />
      )}
    </Page>
  );
}

function KeyDialog(props: {
  apiKey?: ApiKey;
  onSecret: (secret: string) => void;
  onClose: () => void;
}): VNode {
  const { apiKey } = props;
  const [name, setName] = useState("");
  const [days, setDays] = useState("90");
  const [draft, setDraft] = useState(draftOf(apiKey, "read"));
  const save = async (api: Api): Promise<void> => {
    if (apiKey !== undefined) {
      const body = changeOf(apiKey, draft);
      if (Object.keys(body).length > 0)
        await changeListed(api, "PATCH", path`/apiKeys/${apiKey.name}`, { seen: apiKey, body });
      return;
    }
    const expiresAtMs = days === "never" ? undefined : Date.now() + Number(days) * DAY_MS;
    const body = { ...accountOf(draft), expiresAtMs };
    props.onSecret((await api.put<{ key: string }>(path`/apiKeys/${name.trim()}`, { body })).key);
  };
  return (
    <FormDialog
      title={apiKey ? `Edit ${apiKey.name}` : "New key"}
      action={apiKey ? "Save" : "Create"}
      canSubmit={apiKey !== undefined || name.trim() !== ""}
      onSubmit={save}
      onClose={props.onClose}
    >
      {apiKey === undefined && (
        <>
          <TextField label="Name" value={name} onValue={setName} />
          <SelectField label="Expires" options={LIFETIMES} value={days} onValue={setDays} />
        </>
      )}
      <AccountFields draft={draft} onDraft={setDraft} />
    </FormDialog>
  );
}

function SecretDialog({ secret, onClose }: { secret: string; onClose: () => void }): VNode {
  const [isCopied, setCopied] = useState(false);
  useUnsavedWork(!isCopied && "The new key cannot be shown again.");
  const copy = useAction(async () => {
    await navigator.clipboard.writeText(secret);
    setCopied(true);
  });
  return (
    <Dialog title="Your new key" onClose={onClose}>
      <Notice kind="warning">
        Copy the key now. The server stores only its hash, and cannot show it again.
      </Notice>
      <pre class="card">{secret}</pre>
      <ErrorNotice error={copy.error} />
      <div class="dialog-buttons">
        {isSecureContext && (
          <Button icon={isCopied ? "check" : "copy"} onClick={() => copy.run()}>
            {isCopied ? "Copied" : "Copy"}
          </Button>
        )}
        <Button kind="primary" onClick={onClose}>
          Done
        </Button>
      </div>
    </Dialog>
  );
}
