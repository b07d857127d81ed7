export { MemoryObjectStore, type ObjectStoreFaults } from "./memory-object-store.ts";
