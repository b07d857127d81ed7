/** `serverStatus`, and the counters behind it. They start with the gateway, and cover its port on this node. */
import { isEncodedObject, toDate } from "@kvs/codec/internal";
import { type Environment, isKvsError } from "@kvs/env";
import type { GatewayConnections } from "@kvs/protocol";
import type { Command, CommandBody, Reply } from "../command.ts";
import type { Topology } from "../hello.ts";
import { mongoError } from "./errors.ts";
import { firstName, membersOf, numberIn } from "./members.ts";
import { VERSION } from "./server-facts.ts";

type Counter = "insert" | "query" | "update" | "delete" | "getmore" | "command";

/** As in MongoDB, these count as one operation of their own kind, and not as a `command`. */
const READS: ReadonlyMap<string, Counter> = new Map([
  ["find", "query"],
  ["aggregate", "query"],
  ["getMore", "getmore"],
]);
/** These count as a `command`, and each statement of the named list counts, too. */
const LISTS: ReadonlyMap<string, string> = new Map([
  ["insert", "documents"],
  ["update", "updates"],
  ["delete", "deletes"],
  ["bulkWrite", "ops"],
]);
/** The members of `hello` that the section `repl` repeats. */
const OF_SET = "setName setVersion isWritablePrimary secondary hosts primary me".split(" ");
const MEBIBYTE: number = 1 << 20;

/** What `serverStatus` reports beside its own counters. */
export interface StatusSources {
  readonly topology: Topology;
  /** `undefined` before the port is open. */
  readonly connections: GatewayConnections | undefined;
  /** The section `metrics.cursor`. */
  readonly cursors: Reply;
}

export class ServerStatus {
  readonly #environment: Environment;
  readonly #startedMs: number;
  readonly #operations: Record<Counter, number> = {
    insert: 0,
    query: 0,
    update: 0,
    delete: 0,
    getmore: 0,
    command: 0,
  };
  readonly #network = { bytesIn: 0, bytesOut: 0, numRequests: 0 };

  constructor(environment: Environment) {
    this.#environment = environment;
    this.#startedMs = environment.clock.monotonicMs();
  }

  /** @param bytes Of a message, as it came over the network. */
  countReceived(bytes: number): void {
    this.#network.bytesIn += bytes;
    this.#network.numRequests++;
  }

  countSent(bytes: number): void {
    this.#network.bytesOut += bytes;
  }

  /** Counts a command that was let in, whether it succeeds or not. Its handler reuses the list that is converted here. */
  countCommand(name: string, body: CommandBody): void {
    this.#operations[READS.get(name) ?? "command"]++;
    const listName = LISTS.get(name);
    if (listName === undefined) return;
    try {
      const statements = body.list(listName) ?? [];
      if (name !== "bulkWrite") this.#operations[name as Counter] += statements.length;
      else for (const statement of statements) this.#countStatement(statement);
    } catch (error) {
      if (!isKvsError(error)) throw error; // the handler reports a list that cannot be read
    }
  }

  /** @throws {KvsError} `Unauthorized` unless the caller has the right `stats` somewhere. */
  answer(command: Command, { topology, connections, cursors }: StatusSources): Reply {
    if (!command.caller.mayReadStats) {
      const message =
        'serverStatus requires the "stats" permission, which the roles "read" and "monitor" include';
      throw mongoError("Unauthorized", message);
    }
    const { clock, processMemory } = this.#environment;
    const uptimeMs = Math.floor(clock.monotonicMs() - this.#startedMs);
    const memory = processMemory?.();
    const facts = {
      host: topology.cluster.members.find(({ isSelf }) => isSelf)?.address,
      version: VERSION,
      process: "kvs",
      uptime: Math.floor(uptimeMs / 1000),
      uptimeMillis: BigInt(uptimeMs),
      localTime: toDate(clock.wallMs()),
    };
    const sections = {
      connections: connections && {
        current: connections.openCount,
        available: Math.max(0, connections.openMax - connections.openCount),
        totalCreated: connections.acceptedCount,
        active: connections.busyCount,
      },
      mem: memory && {
        bits: 64,
        resident: Math.round(memory.residentBytes / MEBIBYTE),
        virtual: memory.virtualBytes && Math.round(memory.virtualBytes / MEBIBYTE),
        supported: true,
      },
      metrics: { cursor: cursors },
      network: asLongs(this.#network),
      opcounters: asLongs(this.#operations),
      repl: replicaSetOf(topology),
      storageEngine: { name: "kvs" },
    };
    const shown = Object.entries(sections).filter(([name]) => isWanted(command, name));
    return { ...facts, ...Object.fromEntries(shown) };
  }

  #countStatement(statement: Uint8Array): void {
    const kind = isEncodedObject(statement) ? firstName(statement) : undefined;
    if (kind === "insert" || kind === "update" || kind === "delete") this.#operations[kind]++;
  }
}

/** As in MongoDB, `0` or `false` leaves a section out, and `none: 1` all of them. */
function isWanted(command: Command, section: string): boolean {
  const isOn = (name: string): boolean | undefined => {
    const value = membersOf(command).value(name);
    return value === undefined ? undefined : value !== false && numberIn(value) !== 0;
  };
  return isOn(section) !== false && isOn("none") !== true;
}

function asLongs(counters: Readonly<Record<string, number>>): Reply {
  return Object.fromEntries(Object.entries(counters).map(([name, count]) => [name, BigInt(count)]));
}

/** `undefined` for a router. */
function replicaSetOf(topology: Topology): Reply | undefined {
  const hello = topology.answer("hello");
  if (hello["setName"] === undefined) return undefined;
  const members = Object.fromEntries(OF_SET.map((name) => [name, hello[name]]));
  return { ...members, ismaster: hello["isWritablePrimary"] }; // mongostat reads the old name
}
