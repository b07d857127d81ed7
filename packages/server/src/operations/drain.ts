/**
 * How a read replica gets rid of its clients before it shuts down, so that none of them sees an error:
 *
 *   listed ──▶ no secondary for MongoDB's drivers ──their cursors end──▶ unlisted ──all cursors end──▶ drained
 *
 * The order matters. A driver closes its connections to a server that the primary no longer lists, and fails the cursors
 * that it has there. A listed server that says it is no secondary gets no new reads, and keeps its cursors.
 */
import { type Clock, sleep } from "@kvs/env";
import { type Operation } from "./operation.ts";
import { type OperationRegistry } from "./operation-registry.ts";

/** The time that clients get to hear of each step. */
const NOTICE_MS = 1000;
/** When each step ends at the latest. With the 10 s of the close that follows, they fit into Kubernetes' default of 30 s. */
const DRIVERS_MS = 10_000;
const DRAIN_MS = 15_000;
const LOOK_MS = 50;
/** These cursors never end, and their clients resume them elsewhere. */
const STREAMS: ReadonlySet<string> = new Set(["follow", "watch"]);

export interface DrainDependencies {
  readonly clock: Clock;
  readonly operations: Pick<OperationRegistry, "snapshot">;
  /** Tells drivers that the node is no secondary. @returns Whether any is connected. */
  readonly dismissDrivers: () => boolean;
  /** Takes the node off the cluster's list. @returns Whether any other client is connected. */
  readonly unlist: () => boolean;
}

/** Resolves once the clients have moved on, or their time is up. The node serves all requests meanwhile. */
export async function drainClients(deps: DrainDependencies): Promise<void> {
  const { clock, operations } = deps;
  const beganMs = clock.monotonicMs();
  const untilNone = async (isAwaited: (each: Operation) => boolean, ms: number): Promise<void> => {
    await sleep(clock, NOTICE_MS);
    while ([...operations.snapshot().keys()].some(isAwaited) && clock.monotonicMs() < beganMs + ms)
      await sleep(clock, LOOK_MS);
  };
  if (deps.dismissDrivers()) await untilNone(isOfDriver, DRIVERS_MS);
  if (deps.unlist()) await untilNone(isFiniteCursor, DRAIN_MS);
}

function isOfDriver(operation: Operation): boolean {
  const isCommand = operation.subject?.type === "command";
  return isCommand || (operation.command !== undefined && isFiniteCursor(operation));
}

function isFiniteCursor({ type, subject }: Operation): boolean {
  if (type !== "cursor") return false;
  if (subject?.type === "request") return !STREAMS.has(subject.request.type);
  return subject?.type === "text" && !STREAMS.has(subject.text.name);
}
