/**
 * The version of KVS that this code belongs to. Both handshakes carry it: that of clients, and that
 * between nodes. A peer that sends none runs 0.2.0 or an earlier release.
 *
 * `pnpm set-version` keeps it equal to the version of the packages.
 */
export const RELEASE = "0.3.0";
