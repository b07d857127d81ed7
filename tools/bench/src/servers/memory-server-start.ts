/** `node memory-server-start.ts ENTRY` loads a package for servers in tests, starts one, and prints the milliseconds of both. */
import { createRequire } from "node:module";
import type * as MemoryServers from "@kvs/memory-server-app";

const load = createRequire(import.meta.url);
const startMs = performance.now();
const { MongoMemoryServer } = load(process.argv[2]!) as typeof MemoryServers;
const server = await MongoMemoryServer.create();
process.stdout.write(String(performance.now() - startMs));
await server.stop();
