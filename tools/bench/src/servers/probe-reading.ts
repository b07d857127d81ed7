/** What the server's own process says of itself. */
export interface ProbeReading {
  /** The longest time that its event loop did not come to a timer that was due. */
  readonly loopDelayMaxMs: number;
  /** The most processor time that its thread used between two looks at its timers; 0 unless `KvsServer.watchTurns`. */
  readonly turnCpuMaxMs: number;
  /** The most memory that was resident at any time since its start. */
  readonly rssMaxMb: number;
  /** The processor time of all its threads since its start. Unlike that in /proc, it is exact. */
  readonly cpuMicros: number;
}
