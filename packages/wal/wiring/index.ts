export { type OpenWalOptions, openWal } from "./open-wal.ts";
