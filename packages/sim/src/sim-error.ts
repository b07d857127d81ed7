/**
 * Codes of the simulator, the checkers and the test runners. What simulated hosts meet has the codes
 * of the real world.
 *
 * - `SIM_TOO_MANY_EVENTS`: a run exceeded `maxEvents`; look for a busy loop, or raise the limit.
 * - `SIM_STUCK`: a run never ends; look for an unsettled promise or an endless loop.
 * - `SIM_NOT_FAILING`: the scenario to shrink does not fail again; check that it is deterministic.
 * - `SIM_SEED_FAILED`: a property fails for a seed; the message says how to reproduce it.
 * - `SIM_CHOICE_FAILED`: a property fails for a sequence of choices; the message says how to reproduce it.
 * - `SIM_CHOICES_TOO_MANY`: there are more sequences of choices than runs; shrink the test, or raise `runsMax`.
 * - `SIM_DATADRIVEN_FAILED`: a directive of a data-driven test threw, or printed unexpected output.
 * - `SIM_DATADRIVEN_INVALID`: a data-driven test has a syntax error.
 * - `SIM_HISTORY_INVALID`: a history is malformed; correct the recorder.
 */
export type SimErrorCode =
  | "SIM_TOO_MANY_EVENTS"
  | "SIM_STUCK"
  | "SIM_NOT_FAILING"
  | "SIM_SEED_FAILED"
  | "SIM_CHOICE_FAILED"
  | "SIM_CHOICES_TOO_MANY"
  | "SIM_DATADRIVEN_FAILED"
  | "SIM_DATADRIVEN_INVALID"
  | "SIM_HISTORY_INVALID";
