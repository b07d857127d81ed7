export { type ClusterBackupOptions, clusterBackup } from "./cluster-backup.ts";
