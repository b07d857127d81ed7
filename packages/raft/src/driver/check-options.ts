/**
 * Checks the types and the spelling of the options that a user passes to the driver. The core checks
 * the ranges of the settings, and reports them as `RAFT_INVALID_OPTIONS`.
 */
import {
  type Check,
  type Checks,
  aBoolean,
  aPositiveNumber,
  aSynchronousFunction,
  badArgument,
  integerFrom,
  numberFrom,
  objectWith,
  optional,
  optionsOf,
  requireFunction,
  requireObject,
  satisfying,
} from "@kvs/env/internal";

import { DEFAULT_SETTINGS } from "../core/raft-options.ts";
import type { Submitter } from "./waiters.ts";

const anId = integerFrom(1);
const aNumber = satisfying(
  "a number",
  (value) => typeof value === "number" && !Number.isNaN(value),
);

/** The body of a generator would never run, and every entry would count as applied. */
const anApplyFunction = satisfying(
  "a function that is not a generator",
  (value) =>
    typeof value === "function" &&
    !String(Reflect.get(value, Symbol.toStringTag)).endsWith("GeneratorFunction"),
);

const SETTINGS: Checks = {
  ...Object.fromEntries(Object.keys(DEFAULT_SETTINGS).map((name) => [name, aNumber])),
  followerLagEntries: aNumber,
  preVote: aBoolean,
  checkQuorum: aBoolean,
  lease: objectWith({ tickMs: aNumber, driftBound: aNumber }),
};

/** The options that `MultiRaft.open` and `openReplica` have in common. */
export const checkReplicaOptions: Check = optionsOf(
  {
    machine: objectWith({
      apply: anApplyFunction,
      snapshot: optional(requireFunction),
      restore: optional(requireFunction),
      durablePoint: optional(aSynchronousFunction),
    }),
    checksOwnState: aBoolean,
    settings: optionsOf(SETTINGS),
    snapshotEntries: numberFrom(0),
    keptEntries: numberFrom(0),
    snapshotBytes: numberFrom(0),
    truncationLimit: aSynchronousFunction,
    proposalTimeoutTicks: numberFrom(0),
    shouldPromote: aSynchronousFunction,
    onFailure: requireFunction,
  },
  // Without `machine`, the node would be a witness for life.
  { stateMachine: ["machine"], fsm: ["machine"] },
);

const aGroupLog = objectWith({ image: requireFunction, write: requireFunction });
const aSnapshotStore = objectWith({ load: requireFunction, draft: requireFunction });

/** Checks `GroupOptions`. */
export function checkGroupOptions(options: unknown): void {
  requireObject("options", options);
  checkReplicaOptions("options", options);
  const { log, machine, snapshots } = options as Readonly<Record<string, unknown>>;
  aGroupLog("log", log);
  if (machine !== undefined) aSnapshotStore("snapshots", snapshots);
}

const aTransport = objectWith({
  start: requireFunction,
  send: requireFunction,
  close: requireFunction,
});

const hostOptions = optionsOf({
  tickMs: aPositiveNumber,
  memoryMaxBytes: numberFrom(0),
  hasRoom: aSynchronousFunction,
  roomBytes: aSynchronousFunction,
  onRole: requireFunction,
});

/** Checks `MultiRaftOptions`. */
export function checkHostOptions(options: unknown): void {
  requireObject("options", options);
  const { self, transport } = options as Readonly<Record<string, unknown>>;
  anId("self", self);
  aTransport("transport", transport);
  hostOptions("options", options);
}

/** The optional members of `ListeningTransportOptions`. A promise from `isPeer` would admit everybody. */
export const checkNetworkOptions: Check = optionsOf(
  {
    addressOf: aSynchronousFunction,
    ownAddress: aSynchronousFunction,
    origin: aSynchronousFunction,
    greeted: requireFunction,
    isPeer: aSynchronousFunction,
    clientTls: requireObject,
    serverTls: requireObject,
    compression: requireObject,
    silenceMs: aPositiveNumber,
  },
  { tls: ["serverTls", "clientTls"] },
);

/** Checks `NetworkTransportOptions`. */
export function checkTransportOptions(options: unknown): void {
  requireObject("options", options);
  const { self, cluster, addressOf } = options as Readonly<Record<string, unknown>>;
  anId("self", self);
  integerFrom(0)("cluster", cluster);
  requireFunction("addressOf", addressOf);
  checkNetworkOptions("options", options);
}

/** The argument of `RaftNode.tellFormats`, which is encoded into later messages. */
export const checkFormats: Check = objectWith({ newest: integerFrom(0), current: integerFrom(0) });

/** The argument of `RaftNode.changeMembership`. */
export const checkChangeOptions: Check = optionsOf({ allowLagging: aBoolean });

/** The argument of `RaftNode.shortenLog`: a bound for cutting the log, which may be infinite. */
export const checkLogBound: Check = aNumber;

/** The argument of `RaftNode.submitFor`. A call that is missing would stop the replica in a later turn. */
export function checkSubmitter(submitter: Submitter): void {
  if (typeof submitter?.resolve !== "function" || typeof submitter.reject !== "function")
    throw badArgument("submitter", "an object with the methods resolve and reject", submitter);
}
