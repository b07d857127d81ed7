/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./backup.ts";
export { CopyOnWriteDisk } from "@kvs/env/internal";
export { type DivergedChange, type LogEnd, StoppedCommits } from "../diverged/stopped-commits.ts";
export { archiveSource } from "../follow/archive-source.ts";
export { CLUSTER_DATABASE } from "../replication/membership/membership-store.ts";
