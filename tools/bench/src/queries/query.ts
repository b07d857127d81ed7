import type { Collection, Db, ObjectId } from "mongodb";
import { type DataSetName } from "./data-sets.ts";

/** A row of the suite `queries`: the same calls of MongoDB's driver, which both servers get. */
export interface Query {
  readonly name: string;
  readonly description: string;
  /** The collection that the calls get. */
  readonly on: DataSetName;
  /** Other collections that the calls read. */
  readonly joins?: readonly DataSetName[];
  /** How many calls make a sample, one after the other. Default: 1. */
  readonly calls?: number;
  /** Whether a call is so short that compiling its code dominates. Such a row has a warm twin. */
  readonly isShort?: boolean;
  /** Whether the answer is an array whose order the server may choose. */
  readonly isUnordered?: boolean;
  /** Runs before each sample, and is not measured. */
  setUp?(target: Target): Promise<unknown>;
  /**
   * Makes one call, and returns the answer that both servers must agree on.
   *
   * @param serial Counts the row's calls over all its samples.
   */
  call(target: Target, serial: number): Promise<unknown>;
  /** Returns PostgreSQL's statement for the same call. `count` is the size of the collection `on`. */
  readonly sql?: (count: number, serial: number) => string;
  /** Runs after each sample, and is not measured. The servers must agree on its answer too. */
  check?(target: Target): Promise<unknown>;
}

/** A loaded data set on one of the servers. */
export interface Target {
  readonly database: Db;
  readonly collection: Collection;
  /** The number of documents that were loaded. */
  readonly count: number;
  /** Returns the `_id` of a loaded document. Consecutive numbers give documents that lie far apart. */
  readonly idOf: (serial: number) => ObjectId;
  /** Returns ascending ids, as a driver makes them for new documents. */
  readonly idAt: (position: number) => ObjectId;
}
