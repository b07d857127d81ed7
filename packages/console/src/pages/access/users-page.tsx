import { type VNode } from "preact";
import { useLoad } from "../../api/use-load.ts";
import { EmptyState } from "../../ui/empty-state.tsx";
import { formatTime } from "../../ui/format.ts";
import { Loaded } from "../../ui/loaded.tsx";
import { Page } from "../../ui/page.tsx";
import { Table } from "../../ui/table.tsx";

interface User {
  readonly name: string;
  readonly roles: readonly string[];
  readonly createdAtMs: number;
}

export function UsersPage(): VNode {
  const users = useLoad((api, signal) => api.get<User[]>("/users", { signal }), []);
  return (
    <Page title="Users" description="People who log in with a password or a certificate.">
      <Editor label="E" value={t} onValue={setT} />
      <Editor label="F" isSingleLine value={t} onValue={setT} />
      <Loaded load={users}>
        {(rows) => (
          <Table
            label="Users"
            rows={rows}
            keyOf={({ name }) => name}
            columns={[
              { title: "Name", cell: ({ name }) => name },
              { title: "Roles", kind: "wide", cell: ({ roles }) => roles.join(", ") },
              { title: "Created", cell: ({ createdAtMs }) => formatTime(createdAtMs) },
            ]}
            empty={<EmptyState icon="user" title="There are no users" />}
          />
        )}
      </Loaded>
    </Page>
  );
}
