import { type Freshness, type NumberedWrite, type RawEntry } from "@kvs/protocol";
import { type DatabaseEngine } from "@kvs/query/engine";
import { type Timestamp } from "@kvs/txn";
import { type Get } from "./get-rounds.ts";
import { type Leadership } from "./leadership.ts";
import { type ResultRules } from "./sessions/execute-retry.ts";
import { type StoreCondition } from "./store-condition.ts";

/**
 * What databases and accounts need from a node's copy of the data. `ReplicaAccess` implements it
 * for a member of the Raft group, and documents each member. `StreamReaderReplica` implements it
 * for a stream reader, and rejects all writes.
 */
export interface Replica {
  readonly engine: DatabaseEngine;
  readonly leadership: Pick<Leadership, "engine" | "require">;
  readonly condition: StoreCondition;
  readonly reportedVersion: Timestamp;
  readonly hasUnappliedAcks: boolean;
  readonly hasCaughtUp: boolean;
  isFresh(freshness: Freshness | undefined): boolean;
  confirm(freshness?: Freshness): Promise<void>;
  read<T>(freshness: Freshness | undefined, body: () => T | Promise<T>): Promise<T>;
  readWithLease<T>(freshness: Freshness | undefined, body: () => T | Promise<T>): Promise<T>;
  get(freshness: Freshness | undefined, get: Get): Promise<RawEntry | undefined>;
  write<T>(body: () => Promise<T>, rules: ResultRules<T>, write?: NumberedWrite): Promise<T>;
  withdrawnError(): Error;
  translateError(error: unknown): unknown;
}
