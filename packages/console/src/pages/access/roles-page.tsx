import { type VNode } from "preact";
import { useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { type Api, ifUnchanged, path } from "../../api/api.ts";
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
import { changeListed } from "./change-listed.ts";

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
      {task?.type === "new" && <RoleDialog onClose={close} />}
      {task?.type === "edit" && <RoleDialog role={task.role} onClose={close} />}
      {task?.type === "delete" && (
        <Confirmation
          title="Delete the role"
          action="Delete"
          onClose={close}
          onSubmit={(api) =>
            changeListed(api, "DELETE", path`/roles/${task.role.name}`, { seen: task.role })
          }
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

function RoleDialog({ role, onClose }: { role?: Role; onClose: () => void }): VNode {
  const [typed, setTyped] = useState("");
  const [first] = useState<readonly GrantDraft[]>(
    role?.grants.map((grant) => ({
      access: grant.access,
      database: grant.database ?? BLANK.database,
      collection: grant.collection ?? BLANK.collection,
      operations: grant.operations?.join(", ") ?? "",
    })) ?? [BLANK],
  );
  const [lines, setLines] = useState(first);
  const name = role?.name ?? typed.trim();
  const save = async (api: Api): Promise<void> => {
    const to = path`/roles/${name}`;
    const body = { grants: lines.map((line) => grantOf(line, role)) };
    if (role !== undefined) return changeListed(api, "PUT", to, { seen: role, body });
    return api.put(to, { body, headers: ifUnchanged(undefined) }).catch((error: unknown) => {
      throw isApiError(error, "VERSION_MISMATCH")
        ? new Error(`the role ${name} already exists; choose another name, or edit that role`)
        : error;
    });
  };
  return (
    <FormDialog
      isWide
      title={role ? `Edit ${name}` : "New role"}
      action={role ? "Save" : "Create"}
      canSubmit={name !== ""}
      isDirty={typed !== "" || lines !== first}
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

function grantOf(
  { access, database, operations, ...line }: GrantDraft,
  role: Role | undefined,
): Grant {
  // The name of a collection may end in a space, so one that the role already has stays as it is. Spaces alone must not become "all".
  const isStored = role?.grants.some((grant) => grant.collection === line.collection) === true;
  const collection = isStored ? line.collection : line.collection.trim() || line.collection;
  const listed = operations.match(/[^\s,]+/g);
  return {
    access,
    ...(database.trim() !== "" && { database: database.trim() }),
    ...(collection !== "" && { collection }),
    ...(listed !== null && { operations: listed }),
  };
}
