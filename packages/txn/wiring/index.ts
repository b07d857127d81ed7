export { type OpenStoreOptions, type OpenedStore, openStore } from "./open-store.ts";
