/** The options of a service and of its calls, and their checks. */
import { decodeUtf8 } from "@kvs/codec/internal";
import {
  type CancelSignal,
  badArgument,
  closestName,
  isBytes,
  requireFunction,
  requireInteger,
  requireObject,
  throwIfCanceled,
} from "@kvs/env/internal";

import { MEMBERS_MAX } from "../core/configuration.ts";
import { type NodeId } from "../core/ids.ts";
import { invalidOptions } from "../core/raft-error.ts";
import { type RaftSettings } from "../core/raft-options.ts";
import { type ServiceMachine } from "./service-machine.ts";

export interface ServiceOptions<Command = unknown, Result = unknown> {
  /** The id of this node: a positive integer that no other node of the group has, or ever had. */
  readonly self: number;
  /** The state machine that the service replicates. */
  readonly machine: ServiceMachine<Command, Result>;
  /**
   * The ids of the group's initial nodes, each with its address as `host:port`. Pass the same list
   * to each of these nodes. Once the group has elected a leader, it stores its own list of members,
   * and this option can only change their addresses. The first election waits for all of them.
   */
  readonly members?: Readonly<Record<number, string>> | undefined;
  /**
   * Joins an existing group through the addresses of one or more members. It is ignored once the
   * node has joined.
   */
  readonly join?: string | readonly string[] | undefined;
  /** Where the other nodes reach this one, as `host:port`. Default: its address in `members`. */
  readonly address?: string | undefined;
  /** Where this node listens, such as `0.0.0.0:7000` in a container. Default: its address. */
  readonly listen?: string | undefined;
  /** Encrypts all traffic, and admits only nodes with a certificate from `authority`. */
  readonly tls?: ServiceTls | undefined;
  /**
   * Lets a node without `tls` listen on other addresses than loopback. Anybody who reaches its port
   * can then read and change the state. Default: false.
   */
  readonly insecure?: boolean | undefined;
  /**
   * Receives a log message when the leader or the membership changes, when a member becomes
   * unreachable or reachable, and when the node fails. You can pass `console`. Default: failures go
   * to stderr.
   */
  readonly logger?: ServiceLogger | undefined;
  /** The default timeout of each call, and the time limit for joining. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
  /**
   * The minimum time without a message from the leader before a new leader is elected. The node
   * raises this timeout when it observes delays. Default: 150.
   */
  readonly electionTimeoutMs?: number | undefined;
  /** Saves a snapshot and truncates the log after this many bytes of commands. Default: 64 MiB. */
  readonly snapshotBytes?: number | undefined;
}

/** The contents of three PEM files. The certificate must name the host of the node's address. */
export interface ServiceTls {
  /** This node's certificate. */
  readonly certificate: string | Uint8Array;
  /** The private key for `certificate`. */
  readonly key: string | Uint8Array;
  /** The certificate of the authority that signs all nodes' certificates. */
  readonly authority: string | Uint8Array;
}

export interface ServiceLogger {
  info(message: string): void;
  warn(message: string): void;
  error(message: string): void;
}

export interface CallOptions {
  /** How long the call may take, or `Infinity`. Default: the service's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** An `AbortSignal` that aborts the call. */
  readonly signal?: CancelSignal | undefined;
}

export interface CallLimits extends CallOptions {
  readonly timeoutMs: number;
}

/** Checked options, with their defaults. */
export interface ServiceSettings {
  readonly self: NodeId;
  readonly machine: ServiceMachine;
  /** Empty for a node that joins. */
  readonly founders: Map<NodeId, string>;
  readonly seeds: readonly string[];
  readonly address: string;
  readonly listen: { readonly host: string; readonly port: number };
  readonly tls: Readonly<Record<keyof ServiceTls, string>> | undefined;
  readonly logger: ServiceLogger | undefined;
  readonly limits: CallLimits;
  readonly group: { readonly settings: Partial<RaftSettings>; readonly snapshotBytes?: number };
}

const OPTION_NAMES: readonly (keyof ServiceOptions)[] = [
  "self",
  "machine",
  "members",
  "join",
  "address",
  "listen",
  "tls",
  "insecure",
  "logger",
  "timeoutMs",
  "electionTimeoutMs",
  "snapshotBytes",
];
const TIMEOUT_MS = 10_000;
const ELECTION_TIMEOUT_MS = 150;
const TICK_MS = 10;
/** The longest delay of a timer. */
const TIMEOUT_MS_MAX: number = 2 ** 31 - 1;
/** A name, an IPv4 address or an IPv6 address in brackets, and a port. */
const ADDRESS = /^(?:([\w.-]{1,253})|\[([\da-f:.]{2,45})\]):(\d{1,5})$/iu;

/** @throws {KvsError} `BAD_ARGUMENT`, `RAFT_INVALID_OPTIONS`. */
export function checkServiceOptions(options: ServiceOptions): ServiceSettings {
  requireKnown("options", options, OPTION_NAMES);
  const { self, machine, logger, snapshotBytes, timeoutMs = TIMEOUT_MS } = options;
  requireInteger("self", self, 1);
  checkMachine(machine);
  if (logger !== undefined) requireMethods("logger", logger, ["info", "warn", "error"]);
  if (snapshotBytes !== undefined) requireInteger("snapshotBytes", snapshotBytes, 1);
  requireTimeout(timeoutMs);
  const peers = checkPeers(options);
  return {
    self,
    machine,
    logger,
    ...peers,
    listen: parseAddress("listen", options.listen ?? peers.address),
    tls: options.tls === undefined ? undefined : checkTls(options.tls),
    limits: { timeoutMs },
    group: {
      settings: electionSettings(options.electionTimeoutMs ?? ELECTION_TIMEOUT_MS),
      ...(snapshotBytes !== undefined && { snapshotBytes }),
    },
  };
}

/** @throws {KvsError} `BAD_ARGUMENT`; the reason of a signal that is already aborted. */
export function checkCallOptions(
  options: CallOptions | undefined,
  defaults: CallLimits,
): CallLimits {
  if (options === undefined) return defaults;
  requireKnown("options", options, ["timeoutMs", "signal"]);
  const { timeoutMs = defaults.timeoutMs, signal } = options;
  requireTimeout(timeoutMs);
  if (signal !== undefined && typeof (signal as CancelSignal | null)?.aborted !== "boolean")
    throw badArgument("signal", "an AbortSignal", signal);
  throwIfCanceled(signal);
  return { timeoutMs, signal };
}

/** @throws {KvsError} `BAD_ARGUMENT` unless the address has the form `host:port`. */
export function parseAddress(name: string, address: unknown): ServiceSettings["listen"] {
  const match = typeof address === "string" ? ADDRESS.exec(address) : null;
  const port = Number(match?.[3]);
  if (match === null || port < 1 || port > 65_535)
    throw badArgument(name, 'a host and a port, such as "10.0.0.1:7000"', address);
  return { host: match[1] ?? match[2]!, port };
}

function checkPeers(
  options: ServiceOptions,
): Pick<ServiceSettings, "founders" | "seeds" | "address"> {
  const { self, members, join } = options;
  if ((members === undefined) === (join === undefined))
    throw invalidOptions(
      "exactly one of `members` (to create a group) and `join` (to join a group) must be set",
    );
  const founders = members === undefined ? new Map<NodeId, string>() : checkFounders(self, members);
  const seeds = join === undefined ? [] : [join].flat();
  if (join !== undefined && seeds.length === 0)
    throw badArgument("join", "at least one address", join);
  for (const seed of seeds) parseAddress("join", seed);
  const address = options.address ?? founders.get(self);
  const { host } = parseAddress("address", address);
  if (host === "0.0.0.0" || host === "::")
    throw badArgument(
      "address",
      "an address that other nodes can connect to (see `listen`)",
      address,
    );
  return { founders, seeds, address: address! };
}

function checkFounders(
  self: NodeId,
  members: Readonly<Record<number, string>>,
): Map<NodeId, string> {
  const expected = 'an object of ids and addresses, such as { 1: "10.0.0.1:7000" }';
  if (Object.prototype.toString.call(members) !== "[object Object]")
    throw badArgument("members", expected, members);
  const founders = new Map<NodeId, string>();
  for (const [key, address] of Object.entries(members)) {
    if (!/^[1-9]\d{0,14}$/u.test(key))
      throw badArgument("each id in members", "a positive integer", key);
    parseAddress(`members[${key}]`, address);
    if ([...founders.values()].includes(address))
      throw badArgument(`members[${key}]`, "an address that no other member has", address);
    founders.set(Number(key), address);
  }
  if (founders.size > MEMBERS_MAX)
    throw invalidOptions(
      `a group can have at most ${MEMBERS_MAX} members, but got ${founders.size}`,
    );
  if (!founders.has(self))
    throw badArgument("self", "an id in `members`, unless the node uses `join`", self);
  return founders;
}

export function checkMachine(machine: ServiceMachine): void {
  requireMethods("machine", machine, ["apply", "snapshot", "restore"]);
  if (machine.saveCheckpoint !== undefined || machine.loadCheckpoint !== undefined)
    requireMethods("machine", machine, ["saveCheckpoint", "loadCheckpoint"]);
}

function checkTls(tls: ServiceTls): ServiceSettings["tls"] {
  requireKnown("tls", tls, ["certificate", "key", "authority"]);
  const pemOf = (name: keyof ServiceTls): string => {
    const value = tls[name];
    const text: unknown = isBytes(value) ? decodeUtf8(value) : value;
    if (typeof text === "string" && text.includes("-----BEGIN")) return text;
    // The message must not show the value, which may be a key.
    const got = typeof text === "string" ? "a path or other text" : typeof text;
    throw badArgument(`tls.${name}`, "the content of a PEM file", got);
  };
  return { certificate: pemOf("certificate"), key: pemOf("key"), authority: pemOf("authority") };
}

function electionSettings(timeoutMs: number): Partial<RaftSettings> {
  requireInteger("electionTimeoutMs", timeoutMs, 3 * TICK_MS, 60_000);
  const ticks = Math.ceil(timeoutMs / TICK_MS);
  return {
    electionTicksMin: ticks,
    electionTicksMax: 2 * ticks,
    heartbeatTicks: Math.floor(ticks / 3),
  };
}

function requireTimeout(timeoutMs: number): void {
  const isValid = typeof timeoutMs === "number" && timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX;
  if (!isValid && timeoutMs !== Infinity)
    throw badArgument("timeoutMs", "a positive number below 2^31, or Infinity", timeoutMs);
}

function requireMethods(name: string, value: object, methods: readonly string[]): void {
  requireObject(name, value);
  for (const method of methods) requireFunction(`${name}.${method}`, Reflect.get(value, method));
}

/** A misspelt option must not be ignored: without `tls`, for example, the node would admit anybody. */
export function requireKnown(name: string, value: object, known: readonly string[]): void {
  requireObject(name, value);
  const unknown = Object.keys(value).find((key) => !known.includes(key));
  if (unknown === undefined) return;
  const closest = closestName(unknown, known);
  const expected =
    closest === undefined ? `one of ${known.join(", ")}` : `a known option, such as "${closest}"`;
  throw badArgument(`each name in ${name}`, expected, unknown);
}
