export { type OpenStoreOptions, type OpenedStore } from "../src/opened-store.ts";
export { openStore } from "./open-store.ts";
