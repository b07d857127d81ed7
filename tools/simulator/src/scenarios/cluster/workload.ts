import { type ClusterClient } from "./cluster-client.ts";

/** Something that clients do, and what has to hold of it. */
export interface Workload {
  /** Share among the workloads of a run. */
  readonly weight: number;
  /** Does one thing. @throws {KvsError} what the client is told. */
  step(client: ClusterClient): Promise<void>;
  /**
   * Reads all that it wrote, while nobody else does anything and all nodes are well.
   *
   * @param endPart An audit whose length varies calls it after each part, so that its time limit applies to one part.
   * @returns What is wrong.
   */
  audit(client: ClusterClient, endPart?: () => void): Promise<string[]>;
}
