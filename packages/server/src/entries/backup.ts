export { type ClusterBackupOptions, clusterBackup } from "../backup/cluster-backup.ts";
