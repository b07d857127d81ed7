/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { validateHistory } from "./check/history-validation.ts";
export { formatHistory, parseHistory } from "./check/history.ts";
export { type KeyValueOperation, keyValueModel } from "./check/key-value-model.ts";
export { checkRegisterHistory } from "./check/linearizability.ts";
export { isForbidden } from "./check/serializability/anomaly.ts";
export { checkTransactions } from "./check/serializability/serializability.ts";
export {
  type TimestampedCommit,
  type TimestampedRead,
  replayTimestamps,
} from "./check/timestamp-replay.ts";
export { Directive, runDataDriven } from "./datadriven.ts";
export { instantContext } from "./disk/disk-faults.ts";
export {
  type Choices,
  everyChoice,
  everyChoiceAsync,
  subsetsInTurn,
  subsetsOf,
} from "./every-choice.ts";
export { NO_FAULTS, allowedKinds } from "./fault-plan.ts";
export { forEachSeed, forEachSeedAsync } from "./for-each-seed.ts";
export { SIM_EPOCH_MS } from "./host-clock.ts";
export { InstantWorld, type InstantWorldOptions } from "./instant-world.ts";
export { QUIET_LINK } from "./network/link.ts";
export { simulatedCertificate, simulatedCredentials } from "./network/simulated-certificate.ts";
export { toyCiphers } from "./toy-ciphers.ts";
export { toyCompressors } from "./toy-compressors.ts";
