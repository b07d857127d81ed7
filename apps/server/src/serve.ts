import { readFileSync } from "node:fs";
import { hostname } from "node:os";
import { resolve } from "node:path";
import {
  type Compressors,
  type Environment,
  IndexCaches,
  type Network,
  type Trace,
  type TraceFields,
  isKvsError,
  withoutCode,
} from "@kvs/env/internal";
import {
  createNodeEnvironment,
  createThreadedCompressors,
  createThreadedNetwork,
  withoutLinks,
} from "@kvs/node/internal";
import { tuneGarbageCollector } from "./garbage-collector.ts";
import { EXIT_FAILED, EXIT_USAGE, readCommandLine } from "./settings/command-line.ts";
import { isEverywhere } from "./settings/contradictions.ts";
import { RecentLog } from "./diagnostics.ts";
import { hasConsole } from "./settings/http-settings.ts";
import { loadConfig } from "./settings/load-config.ts";
import { createLog } from "./log.ts";
import { makeMemoryBudget, splitMemory } from "./request-memory.ts";
import { type RunningServer, explainStart, runServer } from "./run-server.ts";
import { SETTINGS, type ServerConfig } from "./settings/settings.ts";
import { GREETING, shellPathLine, variableLine } from "./shell-path.ts";
import { onStopSignal } from "./signals.ts";
import { type Telemetry, startTelemetry } from "./telemetry/telemetry.ts";

/**
 * Runs the server as its command line says, until it is told to stop, and ends the process.
 *
 * @param createEnvironment Makes the world that it runs in, which tells `trace` what happens. It gets a network and
 *   compressors if the settings ask for threads. Default: the real one.
 */
export async function serve(
  createEnvironment: (trace: Trace, network?: Network, compressors?: Compressors) => Environment = (
    trace,
    network,
    compressors,
  ) => createNodeEnvironment({ trace, network, compressors }),
): Promise<void> {
  const startedMs = performance.now();
  const version = readVersion();
  const config = readConfig(version);
  const isText = config.logFormat === "text" || (config.logFormat === "auto" && isTerminal());
  const log = RecentLog.of(openLog(config, isText ? "text" : "json"));
  process.on("uncaughtException", (error) => leaveBroken(error, log));
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined); // as in log.ts
  let server: RunningServer | undefined;
  let telemetry: Telemetry | undefined;
  let isServing = false;
  const started = Promise.withResolvers<RunningServer>();
  // From the start on: the first process of a container, as which it runs there, gets no signal that it does not handle.
  onStopSignal({
    stop: () =>
      void (isServing ? started.promise.then((it) => stop(it, telemetry, log)) : stopEarly(log)),
    force: () => process.exit(EXIT_FAILED),
    hungUp: () => log.event("info", "server", "the terminal was closed; the server keeps running"),
    reload: config.networkEncryption === "none" ? undefined : () => void server?.reload?.(),
  });
  warnOfTwoNames(config, log);
  const memory = makeMemoryBudget(config, log);
  const { hasNetworkThread, totalBytes, indexCachesBytes } = splitMemory(config);
  const network = hasNetworkThread ? createThreadedNetwork(log) : undefined;
  const compressors = hasNetworkThread ? createThreadedCompressors(log) : undefined;
  const environment = createEnvironment(log, network, compressors);
  const { clock } = environment;
  telemetry = await startTelemetry({
    clock,
    trace: log,
    version,
    instanceId: instanceIdOf(config),
  });
  const indexCaches = new IndexCaches(indexCachesBytes);
  const world = { ...environment, memory, indexCaches, tracer: telemetry?.tracer };
  server = await start(world, config, () => void (isServing = true));
  started.resolve(server);
  telemetry?.observe(server.collectMetrics.bind(server));
  const durationMs = Math.round(performance.now() - startedMs);
  log.event("info", "server", "ready", { ...placesOf(config, server), duration_ms: durationMs });
  if (isText) greet(config, server);
  tuneGarbageCollector(totalBytes);
}

/** Which of the two settings wins cannot change, because that would rename existing nodes. */
function warnOfTwoNames({ nodeId, nodeName, clusterNodes }: ServerConfig, log: Trace): void {
  // In a list of bare addresses, the id `db1` chooses the name `db1:5000`.
  if (nodeName === "" || nodeName === nodeId || nodeName.startsWith(`${nodeId}:`)) return;
  const name = clusterNodes === "" ? nodeId : nodeName;
  const message = "node.id and node.name differ; set only node.id, to the name in use";
  log.event("warn", "server", message, { name });
}

/** Servers that run alone all have the default name, and a collector would mix their metrics. */
function instanceIdOf({ nodeId, clusterNodes, join, port }: ServerConfig): string {
  const isNamed = nodeId !== SETTINGS.nodeId.fallback || clusterNodes !== "" || join !== "";
  return isNamed ? nodeId : `${hostname()}:${port === 0 ? `pid-${process.pid}` : port}`;
}

function placesOf(config: ServerConfig, { port, mongodbPort }: RunningServer): TraceFields {
  const gateway = mongodbPort !== undefined && { mongodb_port: mongodbPort };
  return { host: config.host, port, data_dir: config.dataDir, ...gateway };
}

function readConfig(version: string): ServerConfig {
  const { configFile, flags } = readCommandLine(process.argv.slice(2), version);
  try {
    const file = configFile === undefined ? undefined : readFile(configFile);
    return withLastingFolders(loadConfig({ file, variables: process.env, flags }));
  } catch (error) {
    if (isKvsError(error)) return leave(EXIT_USAGE, withoutCode(error));
    throw error;
  }
}

/** Files with secrets and certificates keep their links, because they are renewed by pointing those elsewhere. */
function withLastingFolders(config: ServerConfig): ServerConfig {
  const lasting = { ...config };
  for (const name of ["dataDir", "logDir", "auditDir", "backupScratchDir"] as const) {
    const folder = config[name] ?? "";
    if (folder !== "") lasting[name] = withoutLinks(folder);
  }
  return lasting;
}

function readFile(path: string): { path: string; text: string } {
  try {
    const bytes = readFileSync(path);
    const isUtf16 = bytes[0] === 0xff && bytes[1] === 0xfe; // as Windows PowerShell writes what > redirects
    return { path, text: bytes.toString(isUtf16 ? "utf16le" : "utf8") };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return leave(EXIT_USAGE, `cannot read the configuration file ${path} (${code})`);
  }
}

function openLog(
  { logLevel: level, logDir: folder, nodeId }: ServerConfig,
  format: "json" | "text",
): Trace {
  try {
    return createLog({ level, format, nodeId, folder });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return leave(
      EXIT_FAILED,
      `cannot write the log to ${folder} (${code}); choose another --log-dir, or change its permissions`,
    );
  }
}

async function start(
  environment: Environment,
  config: ServerConfig,
  beforeServing: () => void,
): Promise<RunningServer> {
  try {
    return await runServer(environment, config, readVersion(), beforeServing);
  } catch (error) {
    if (isKvsError(error, "CONFIG_INVALID")) return leave(EXIT_USAGE, withoutCode(error));
    environment.trace.event("error", "server", "the server failed to start", {
      error: String(error),
    });
    return leave(EXIT_FAILED, explainStart(error, config));
  }
}

/** Nobody was served yet, and the next start recovers from whatever this one did: as from a crash. */
function stopEarly(log: Trace): never {
  log.event("info", "server", "the server was stopped during startup");
  process.exit(0);
}

/** Ends in good order: what was accepted is finished, then everything is on disk. */
async function stop(
  server: RunningServer,
  telemetry: Telemetry | undefined,
  log: Trace,
): Promise<void> {
  const startedMs = performance.now();
  log.event("info", "server", "stopping");
  if (telemetry !== undefined) await telemetry.readLastMetrics();
  try {
    await server.close();
  } catch (error) {
    log.event("error", "server", "the server did not shut down cleanly", { error: String(error) });
    process.exit(EXIT_FAILED);
  }
  await telemetry?.close();
  const durationMs = Math.round(performance.now() - startedMs);
  log.event("info", "server", "stopped", { duration_ms: durationMs });
  process.exit(0);
}

/**
 * Something is wrong with the program itself. What is on disk is whole, what is in memory may not
 * be: the process ends at once, and the next start recovers from the log.
 */
function leaveBroken(error: Error, log: Trace): never {
  if (isKvsError(error, "SERVER_LOST_DATA", "SERVER_DIFFERS")) {
    log.event("error", "server", "exiting after a fatal error", { error: String(error) });
    leave(EXIT_FAILED, withoutCode(error));
  }
  const fields = { error: String(error), stack: error.stack };
  log.event(
    "error",
    "server",
    "exiting because of an internal error; please report this bug",
    fields,
  );
  process.exit(EXIT_FAILED);
}

function greet(config: ServerConfig, { port, mongodbPort, login }: RunningServer): void {
  const s = config.networkEncryption === "none" ? "" : "s";
  const url = `kvs${s}://${config.host}:${port}/default`;
  const authority = config.tlsAuthorityFile
    ? { KVS_TLS_AUTHORITY: resolve(config.tlsAuthorityFile) }
    : {};
  const isUsual = port === SETTINGS.port.fallback && s === "";
  const urlLine = isUsual ? "" : variableLine({ KVS_URL: url, ...authority });
  const mongodbUri = `mongodb://${config.host}:${mongodbPort}${s === "" ? "" : "/?tls=true"}`;
  const consoleLine = hasConsole(config)
    ? `Console: http${s}://${hostForBrowsers(config.host)}:${port}/\n`
    : "";
  const { lines, advice } = loginHelp(config, login);
  // A standby would refuse the write.
  const examples = config.standbyOf
    ? "  kvsctl standby status"
    : `  kvsctl put greeting ${GREETING}\n  kvsctl get greeting`;
  process.stdout.write(`
KVS is ready at ${url}${mongodbPort === undefined ? "" : ` and ${mongodbUri}`}
Data: ${config.dataDir}   Health: http${s}://${config.host}:${port}/health
${consoleLine}
In another terminal:
${shellPathLine()}${urlLine}${lines}${examples}
  kvsctl --help
${advice}
Press Ctrl-C to stop the server. Its process ID is ${process.pid}.

`);
}

/** The lines that log in before the greeting's examples, and what the reader must know about them. */
function loginHelp(
  { firstAdmin, firstAdminPasswordFile }: ServerConfig,
  login: RunningServer["login"],
): { lines: string; advice: string } {
  if (login === "none") return { lines: "", advice: "" };
  if (login === "setup") {
    return {
      lines: `${variableLine({ KVS_USER: "admin" })}  kvsctl setup --code CODE\n`,
      advice:
        "Replace CODE with the one-time code in the server's log (in a cluster, the leader's).\n",
    };
  }
  return {
    lines: variableLine({ KVS_USER: firstAdmin || "NAME" }),
    advice: firstAdmin
      ? `The commands ask for a password. The initial password is in ${firstAdminPasswordFile}.\n`
      : "Replace NAME with your user name. The commands ask for your password.\n",
  };
}

/** A browser does not open the address that stands for all addresses. */
function hostForBrowsers(host: string): string {
  if (isEverywhere(host)) return "localhost";
  return host.includes(":") ? `[${host}]` : host;
}

function isTerminal(): boolean {
  return process.stdout.isTTY;
}

function readVersion(): string {
  const text = readFileSync(new URL("../package.json", import.meta.url), "utf8");
  return (JSON.parse(text) as { version: string }).version;
}

function leave(code: number, message: string): never {
  process.stderr.write(`kvs-server: ${message}\n`);
  process.exit(code);
}
