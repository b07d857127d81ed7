export { type OpenStoreOptions, type OpenedStore } from "../src/transactions/opened-store.ts";
export { openStore } from "./open-store.ts";
