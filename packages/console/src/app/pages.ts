/** The pages of the console, in the order of the sidebar. The first one is where it opens. */
import { type ComponentType } from "preact";
import { type IconName } from "../ui/icon.tsx";

export interface PageEntry {
  /** The first segment of its routes. The page reads the others with `useRoute`. */
  readonly name: string;
  readonly title: string;
  readonly icon: IconName;
  /** The code of a page is loaded at its first visit. */
  readonly load: () => Promise<ComponentType>;
}

const DATA: readonly PageEntry[] = [
  {
    name: "data",
    title: "Databases",
    icon: "database",
    load: async () => (await import("../pages/data/data-page.tsx")).DataPage,
  },
  {
    name: "import",
    title: "Import",
    icon: "upload",
    load: async () => (await import("../pages/data/import-form.tsx")).ImportPage,
  },
  {
    name: "queues",
    title: "Queues",
    icon: "list",
    load: async () => (await import("../pages/queues/queues-page.tsx")).QueuesPage,
  },
];

const QUERIES: readonly PageEntry[] = [
  {
    name: "slow-queries",
    title: "Slow queries",
    icon: "clock",
    load: async () => (await import("../pages/queries/slow-queries-page.tsx")).SlowQueriesPage,
  },
  {
    name: "operations",
    title: "Operations",
    icon: "activity",
    load: async () => (await import("../pages/queries/operations-page.tsx")).OperationsPage,
  },
];

const CLUSTER: readonly PageEntry[] = [
  {
    name: "nodes",
    title: "Nodes",
    icon: "server",
    load: async () => (await import("../pages/cluster/nodes-page.tsx")).NodesPage,
  },
  {
    name: "charts",
    title: "Charts",
    icon: "chart",
    load: async () => (await import("../pages/cluster/charts-page.tsx")).ChartsPage,
  },
  {
    name: "backups",
    title: "Backups",
    icon: "archive",
    load: async () => (await import("../pages/cluster/backups-page.tsx")).BackupsPage,
  },
];

const ACCESS: readonly PageEntry[] = [
  {
    name: "users",
    title: "Users",
    icon: "user",
    load: async () => (await import("../pages/access/users-page.tsx")).UsersPage,
  },
  {
    name: "roles",
    title: "Roles",
    icon: "shield",
    load: async () => (await import("../pages/access/roles-page.tsx")).RolesPage,
  },
  {
    name: "api-keys",
    title: "API keys",
    icon: "key",
    load: async () => (await import("../pages/access/keys-page.tsx")).KeysPage,
  },
  {
    name: "tenants",
    title: "Tenants",
    icon: "table",
    load: async () => (await import("../pages/access/tenants-page.tsx")).TenantsPage,
  },
  {
    name: "audit",
    title: "Audit log",
    icon: "list",
    load: async () => (await import("../pages/access/audit-page.tsx")).AuditPage,
  },
];

export const PAGE_GROUPS: Readonly<Record<string, readonly PageEntry[]>> = {
  Data: DATA,
  Queries: QUERIES,
  Cluster: CLUSTER,
  Access: ACCESS,
};
