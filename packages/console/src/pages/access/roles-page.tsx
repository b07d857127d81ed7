import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { type Api, path } from "../../api/api.ts";
import { useLoad } from "../../api/use-load.ts";
import { Badge } from "../../ui/badge.tsx";
import { Button } from "../../ui/button.tsx";
import { Confirmation, FormDialog } from "../../ui/dialog.tsx";
import { SelectField, TextField } from "../../ui/field.tsx";
import { Loaded } from "../../ui/loaded.tsx";
import { Page } from "../../ui/page.tsx";
import { Table } from "../../ui/table.tsx";
import { Lines, Name, RowActions } from "./account-fields.tsx";
import type { Role } from "./accounts.ts";
import type { Grant } from "@kvs/protocol";

type Task = { readonly type: "new" } | { readonly type: "edit" | "delete"; readonly role: Role };

/** A grant in its form. An empty text means all. */
interface GrantDraft {
  readonly access: Grant["access"];
  readonly database: string;
  readonly collection: string;
  readonly operations: string;
}

const BLANK: GrantDraft = { access: "read", database: "", collection: "", operations: "" };

export function RolesPage(): VNode {
  const roles = useLoad((api, signal) => api.get<Role[]>("/roles", { signal }), []);
  const [task, setTask] = useState<Task>();
  const close = (): void => {
    setTask(undefined);
    roles.reload();
  };
  const actionsOf = (role: Role): VNode =>
    role.isBuiltIn ? (
      <Badge>built in</Badge>
    ) : (
      <RowActions
        name={role.name}
        onEdit={() => setTask({ type: "edit", role })}
        onRemove={() => setTask({ type: "delete", role })}
      />
    );
  const actions = roles.value && (
    <Button kind="primary" icon="plus" onClick={() => setTask({ type: "new" })}>
      New role
    </Button>
  );
  return (
    <Page
      title="Roles"
      description="A role is a list of grants. Assign it to a user or an API key, for all databases or for one."
      actions={actions}
    >
      <Loaded load={roles}>
        {(rows) => (
          <Table
            label="Roles"
            rows={rows}
            keyOf={({ name }) => name}
            columns={[
              { title: "Name", cell: ({ name }) => <Name name={name} /> },
              {
                title: "Grants",
                kind: "wide",
                cell: ({ grants }) =>
                  grants.map((grant, at) => <GrantLine key={at} grant={grant} />),
              },
              { title: "Actions", kind: "actions", cell: actionsOf },
            ]}
          />
        )}
      </Loaded>
      {task?.type === "new" && <RoleDialog taken={roles.value} onClose={close} />}
      {task?.type === "edit" && <RoleDialog role={task.role} onClose={close} />}
      {task?.type === "delete" && (
        <Confirmation
          title="Delete the role"
          action="Delete"
          onClose={close}
          onSubmit={(api) => api.delete(path`/roles/${task.role.name}`)}
        >
          The role <Name name={task.role.name} /> and its grants will be deleted.
        </Confirmation>
      )}
    </Page>
  );
}

function GrantLine({
  grant: { access, database, collection, operations },
}: {
  grant: Grant;
}): VNode {
  return (
    <div>
      <strong>{access}</strong>{" "}
      {collection !== undefined && (
        <>
          on <Name name={collection} />{" "}
        </>
      )}
      in {database === undefined ? "all databases" : <Name name={database} />}
      {operations && <span class="muted">, only {operations.join(", ")}</span>}
    </div>
  );
}

function RoleDialog({
  role,
  taken,
  onClose,
}: {
  role?: Role;
  taken?: readonly Role[] | undefined;
  onClose: () => void;
}): VNode {
  const [typed, setTyped] = useState("");
  const [lines, setLines] = useState<readonly GrantDraft[]>(
    role?.grants.map((grant) => ({
      access: grant.access,
      database: grant.database ?? BLANK.database,
      collection: grant.collection ?? BLANK.collection,
      operations: grant.operations?.join(", ") ?? "",
    })) ?? [BLANK],
  );
  const name = role?.name ?? typed.trim();
  const save = async (api: Api): Promise<void> => {
    // The request would replace that role's grants without a word.
    if (taken?.some((each) => each.name === name))
      throw new Error(`the role ${name} already exists; choose another name, or edit that role`);
    await api.put(path`/roles/${name}`, { body: { grants: lines.map(grantOf) } });
  };
  return (
    <FormDialog
      isWide
      title={role ? `Edit ${name}` : "New role"}
      action={role ? "Save" : "Create"}
      canSubmit={name !== ""}
      onSubmit={save}
      onClose={onClose}
    >
      {role === undefined && <TextField label="Name" value={typed} onValue={setTyped} />}
      <Lines title="Grants" noun="grant" lines={lines} blank={BLANK} onLines={setLines}>
        {(line, change) => (
          <>
            <SelectField
              label="Access"
              options={["read", "write", "ruled", "admin"] as const}
              value={line.access}
              onValue={(access) => change({ access })}
            />
            <TextField
              label="Database"
              placeholder="all"
              value={line.database}
              onValue={(database) => change({ database })}
            />
            <TextField
              label="Collection"
              placeholder="all, including keys"
              value={line.collection}
              onValue={(collection) => change({ collection })}
            />
            <TextField
              label="Operations"
              placeholder="all, or e.g. find, count"
              value={line.operations}
              onValue={(operations) => change({ operations })}
            />
          </>
        )}
      </Lines>
      <small>Admin includes read and write. Write does not include read.</small>
    </FormDialog>
  );
}

function grantOf({ access, database, collection, operations }: GrantDraft): Grant {
  const listed = operations.match(/[^\s,]+/g);
  return {
    access,
    ...(database.trim() !== "" && { database: database.trim() }),
    ...(collection !== "" && { collection }),
    ...(listed !== null && { operations: listed }),
  };
}
