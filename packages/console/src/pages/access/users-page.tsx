import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api, path } from "../../api/api.ts";
import { useLoad } from "../../api/use-load.ts";
import { requireSame } from "../../app/password-dialog.tsx";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Confirmation, FormDialog } from "../../ui/dialog.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { CheckField, TextField } from "../../ui/field.tsx";
import { formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { AccountFields, Name, RoleBadges, RowActions } from "./account-fields.tsx";
import { type AccountDraft, type User, accountOf, changeOf, draftOf } from "./accounts.ts";
import { changeListed } from "./change-listed.ts";

type Task = { readonly type: "new" } | { readonly type: "edit" | "delete"; readonly user: User };

const COLUMNS: readonly Column<User>[] = [
  { title: "Name", cell: ({ name }) => <Name name={name} /> },
  { title: "Roles", kind: "wide", cell: ({ roles }) => <RoleBadges roles={roles} /> },
  {
    title: "Login",
    cell: ({ isDisabled, hasPassword }) =>
      isDisabled ? (
        <Badge kind="warning">disabled</Badge>
      ) : hasPassword ? (
        "password"
      ) : (
        "certificate"
      ),
  },
  { title: "Created", cell: ({ createdAtMs }) => formatTime(createdAtMs) },
];

export function UsersPage(): VNode {
  const users = useLoad((api, signal) => api.get<User[]>("/users", { signal }), []);
  const [task, setTask] = useState<Task>();
  const close = (): void => {
    setTask(undefined);
    users.reload();
  };
  const actionsOf = (user: User): VNode => (
    <RowActions
      name={user.name}
      onEdit={() => setTask({ type: "edit", user })}
      onRemove={() => setTask({ type: "delete", user })}
    />
  );
  const actions = users.value && (
    <Button kind="primary" icon="plus" onClick={() => setTask({ type: "new" })}>
      New user
    </Button>
  );
  return (
    <Page
      title="Users"
      description="People log in with a password or a certificate."
      actions={actions}
    >
      <Loaded load={users}>
        {(rows) => (
          <Table
            label="Users"
            rows={rows}
            keyOf={({ name }) => name}
            columns={[...COLUMNS, { title: "Actions", kind: "actions", cell: actionsOf }]}
            empty={
              <EmptyState icon="user" title="There are no users">
                Create an administrator. From then on, every client has to log in.
              </EmptyState>
            }
          />
        )}
      </Loaded>
      {task?.type === "new" && <UserDialog isFirst={users.value?.length === 0} onClose={close} />}
      {task?.type === "edit" && <UserDialog user={task.user} onClose={close} />}
      {task?.type === "delete" && (
        <Confirmation
          title="Delete the user"
          action="Delete"
          onClose={close}
          onSubmit={(api) =>
            changeListed(api, "DELETE", path`/users/${task.user.name}`, { seen: task.user })
          }
        >
          The user <Name name={task.user.name} /> will be deleted and disconnected.
        </Confirmation>
      )}
    </Page>
  );
}

function UserDialog({
  user,
  isFirst = false,
  onClose,
}: {
  user?: User;
  isFirst?: boolean;
  onClose: () => void;
}): VNode {
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  const [repeated, setRepeated] = useState("");
  const [isDisabled, setDisabled] = useState(user?.isDisabled ?? false);
  const [draft, setDraft] = useState(draftOf(user, isFirst ? "admin" : "read"));
  const save = (api: Api): Promise<void> => {
    requireSame(password, repeated);
    return saveUser(api, user, { name: name.trim(), password, isDisabled, draft });
  };
  return (
    <FormDialog
      title={user ? `Edit ${user.name}` : "New user"}
      action={user ? "Save" : "Create"}
      canSubmit={user !== undefined || name.trim() !== ""}
      onSubmit={save}
      onClose={onClose}
    >
      {isFirst && (
        <Notice kind="warning">
          Once you create this user, clients without credentials will be rejected.
        </Notice>
      )}
      {user === undefined && <TextField label="Name" value={name} onValue={setName} />}
      <TextField
        label="Password"
        type="password"
        autocomplete="new-password"
        required={isFirst}
        hint={passwordHint(user, isFirst)}
        value={password}
        onValue={setPassword}
      />
      <TextField
        label="Password again"
        type="password"
        autocomplete="new-password"
        value={repeated}
        onValue={setRepeated}
      />
      <AccountFields draft={draft} onDraft={setDraft} />
      {user && (
        <CheckField
          label="Disabled"
          hint="The user cannot log in."
          value={isDisabled}
          onValue={setDisabled}
        />
      )}
    </FormDialog>
  );
}

async function saveUser(
  api: Api,
  user: User | undefined,
  form: { name: string; password: string; isDisabled: boolean; draft: AccountDraft },
): Promise<void> {
  const { name, password, isDisabled, draft } = form;
  const secret = password === "" ? {} : { password };
  if (user === undefined)
    return api.put(path`/users/${name}`, { body: { ...accountOf(draft), ...secret } });
  const body = {
    ...changeOf(user, draft),
    ...secret,
    ...(isDisabled !== user.isDisabled && { isDisabled }),
  };
  if (Object.keys(body).length > 0)
    await changeListed(api, "PATCH", path`/users/${user.name}`, { seen: user, body });
}

function passwordHint(user: User | undefined, isFirst: boolean): string | undefined {
  if (user !== undefined)
    return "Leave empty to keep the current password. Changing it logs the user out.";
  return isFirst ? undefined : "Without a password, the user can log in only with a certificate.";
}
