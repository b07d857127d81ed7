export { type ClusterBackupOptions, clusterBackup } from "../backup/cluster-backup.ts";
export { CopyOnWriteDisk } from "@kvs/env";
export {
  type DivergedAccount,
  type DivergedChange,
  type DivergedChanges,
  type LogEnd,
  StoppedCommits,
  type StoppedCommitsOptions,
} from "../diverged/stopped-commits.ts";
export { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
export { archiveSource } from "../follow/archive-source.ts";
