/**
 * What a server adds to a bug report: its versions, its settings and the end of its log.
 *
 * Numbers and flags pass. A text passes only if a list in this file names its setting or field, so a new one stays out until
 * somebody has decided that it can hold neither a user's value nor a secret.
 */
import { release } from "node:os";
import { type Trace, type TraceFields, type TraceLevel } from "@kvs/env";
import { type ProgramDiagnostics } from "@kvs/protocol";
import { SETTINGS, type ServerConfig, type SettingName } from "./settings/settings.ts";

/** Choices from a fixed list, and the names and addresses of nodes. */
const SHOWN_SETTINGS: ReadonlySet<string> = new Set([
  "engine.hot_keys",
  "engine.shortcuts_off",
  "audit.data",
  "cluster.nodes",
  "cluster.preferred_region",
  "log.format",
  "log.level",
  "mongodb.isolation",
  "mongodb.port",
  "network.compression",
  "network.encryption",
  "network.host",
  "network.http_api",
  "network.thread",
  "node.address",
  "node.id",
  "node.mode",
  "node.name",
  "node.region",
  "node.zone",
  "security.login",
]);

/** Codes, states, ids, and the names of nodes, databases and collections. A shape has the paths of a query without its values. */
const SHOWN_FIELDS: ReadonlySet<string> = new Set([
  "awaited",
  "code",
  "collection",
  "database",
  "errno",
  "gateway",
  "node",
  "operation",
  "plan",
  "region",
  "request",
  "shape",
  "span_id",
  "state",
  "trace_id",
  "transaction_id",
]);

/** Of each of the two lists, so that a flood of slow queries does not push the last warning out. */
const LINES_MAX = 500;
const CHARACTERS_MAX = 500;

/** The answer of a running server. */
export function describeProgram(
  config: ServerConfig,
  version: string | undefined,
  log: RecentLog,
): ProgramDiagnostics {
  const { platform, arch, versions } = process;
  return {
    versions: { kvs: version, node: versions.node, platform, arch, kernel: release() },
    settings: settingsWithoutSecrets(config),
    log: log.lines(),
  };
}

function settingsWithoutSecrets(config: ServerConfig): Record<string, unknown> {
  const settings: Record<string, unknown> = {};
  for (const [name, { path, fallback }] of Object.entries(SETTINGS)) {
    const value: unknown = config[name as SettingName];
    if (value === undefined) continue;
    const isShown = isFigure(value) || value === fallback || SHOWN_SETTINGS.has(path);
    settings[path] = isShown ? value : hiddenSetting(value);
  }
  return settings;
}

/** The kind of a backup target or of the other site matters to a report; the rest of its URL does not. */
function hiddenSetting(value: unknown): string {
  const scheme = /^(?:s3|azblob|kvss?|file):\/\//.exec(typeof value === "string" ? value : "");
  return `${scheme?.[0] ?? ""}(hidden)`;
}

/** Passes events on, and keeps the latest from the level `info` up, whatever the level of the log. */
export class RecentLog implements Trace {
  readonly #inner: Trace;
  readonly #problems: LogLine[] = [];
  readonly #others: LogLine[] = [];

  private constructor(inner: Trace) {
    this.#inner = inner;
  }

  static of(trace: Trace): RecentLog {
    return trace instanceof RecentLog ? trace : new RecentLog(trace);
  }

  isEnabled(level: TraceLevel): boolean {
    return this.#inner.isEnabled(level);
  }

  event(level: TraceLevel, component: string, message: string, fields?: TraceFields): void {
    this.#inner.event(level, component, message, fields);
    if (level === "debug" || level === "trace") return;
    const timestamp = new Date().toISOString();
    const line = { timestamp, level: level.toUpperCase(), component, message, context: fields };
    const lines = level === "info" ? this.#others : this.#problems;
    if (lines.push(logLineWithoutData(line)) > LINES_MAX) lines.shift();
  }

  /** The oldest first. */
  lines(): LogLine[] {
    const all = [...this.#others, ...this.#problems];
    return all.toSorted((a, b) => Date.parse(a.timestamp) - Date.parse(b.timestamp));
  }
}

/** A line of the log, as docs/operating/configure.md describes it. Fields may also stand beside `context`. */
export interface LogLine {
  readonly timestamp: string;
  readonly level: string;
  readonly component: string;
  readonly message: string;
  readonly context?: Readonly<Record<string, unknown>> | undefined;
}

/** What a bug report may show of a line of the log. */
export function logLineWithoutData(line: LogLine): LogLine {
  const { timestamp, level, component, message, context, ...others } = line;
  const shown: Record<string, unknown> = {};
  for (const [name, value] of Object.entries({ ...others, ...context })) {
    const kept = fieldWithoutData(name, value);
    if (kept !== undefined) shown[name] = kept;
  }
  // A message is a fixed sentence, but a few go on to quote the error of another machine.
  return { timestamp, level, component, message: message.split(/: | \(/, 1)[0]!, context: shown };
}

function fieldWithoutData(name: string, value: unknown): unknown {
  if (isFigure(value)) return value;
  if (typeof value !== "string") return undefined;
  if (SHOWN_FIELDS.has(name)) return value.slice(0, CHARACTERS_MAX).toWellFormed();
  if (name === "stack") return framesOf(value);
  if (name !== "error" && name !== "reason") return undefined;
  // The message of an error may quote a key or a URL, so only its code or its class stays.
  const [, code, kind] =
    /^(?:(?:KvsError: )?([A-Z]+(?:_[A-Z]+)*)|([A-Za-z]*(?:Error|Failure))): /.exec(value) ?? [];
  return code ?? kind;
}

/** The functions and lines at the end of a stack, without its message and without folders. */
function framesOf(stack: string): string[] {
  const lines = stack.split("\n");
  const frames = lines.slice(lines.findLastIndex((line) => !line.startsWith("    at ")) + 1);
  return frames.flatMap((frame) => {
    const place = /[\w.-]+:\d+:\d+(?=\)?$)/.exec(frame)?.[0];
    const name = /^ {4}at (?:async |new )?([\w.#$<>]+) \(/.exec(frame)?.[1] ?? "?";
    return place === undefined ? [] : `${name} ${place}`;
  });
}

function isFigure(value: unknown): value is number | boolean {
  return typeof value === "number" || typeof value === "boolean";
}
