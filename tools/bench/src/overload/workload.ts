import { type ConnectedDatabase } from "@kvs/client";
import { type Operation } from "../load.ts";
import { type CallTally } from "./call-tally.ts";

/** The calls with which a run overloads its servers. */
export interface Workload {
  /** Makes one call. It resolves to `LOST_CONDITION` if it was served but wrote nothing. */
  readonly call: Operation;
  /** Makes sure that this many further calls find something to take. */
  supply?(calls: number): Promise<void>;
  /** Reads from the data how many calls have taken effect. */
  countEffects?(): Promise<number>;
  /** How many effects `countEffects` may count twice. */
  readonly doubleCountsMax?: number;
  /** For work that ends after its call has returned: makes one call, and waits for that end. */
  readonly callAndComplete?: Operation;
  /** For such work: sets the listener for its completions, which count as the successes. */
  onCompleted?(listener: () => void): void;
}

/** A line in the table of workloads. */
export interface Kind {
  /** Names the calls in a row's description. */
  readonly description: string;
  /** The peak is the best rate of closed loops with these numbers of callers. */
  readonly peakCallers: readonly number[];
  readonly recovery: {
    /** The load that remains after the overload, as a share of the peak. */
    readonly loadShare: number;
    /** A latency that counts as normal, however fast the idle server is. */
    readonly normalCallMs: number;
  };
  prepare(target: Target): Promise<Workload>;
}

/** The servers of a run. */
export interface Target {
  readonly url: string;
  readonly mongodbUrl: string;
  /** The connection for the load, with default settings. */
  readonly database: ConnectedDatabase;
  /** A connection with a long timeout, for loading and checking the data. */
  readonly control: ConnectedDatabase;
  /** Takes the errors that occur outside of calls. */
  readonly tally: CallTally;
  /** Closes what a workload opens. */
  readonly undo: AsyncDisposableStack;
}
