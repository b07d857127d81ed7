import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { KvsError, closestName, isKvsError, isLoopback, withoutCode } from "@kvs/env/internal";
import { WIDE_AREA_ELECTION_TIMEOUT_MS, addressOf, parseClusterNodes } from "@kvs/server/internal";
import type * as Yaml from "yaml";
import { contradictions } from "./contradictions.ts";
import { SETTINGS, type ServerConfig, type SettingName } from "./settings.ts";

/**
 * Codes of the configuration.
 *
 * - `CONFIG_INVALID`: a setting is wrong or unknown; the message names every mistake and its place.
 */
export type ConfigErrorCode = "CONFIG_INVALID";

/** Where settings come from. */
export interface ConfigSources {
  /** A configuration file that was read. */
  readonly file?: { readonly path: string; readonly text: string } | undefined;
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Flags that were given, by setting. */
  readonly flags: Readonly<Partial<Record<SettingName, unknown>>>;
}

/** A value and where it was found, for messages. */
interface Found {
  readonly value: unknown;
  readonly place: string;
}

/** Variables with our prefix that are not settings of the server. */
const OTHER_VARIABLES = new Set([
  "KVS_CONFIG",
  "KVS_URL",
  "KVS_USER",
  "KVS_PASSWORD",
  "KVS_NEW_PASSWORD",
  "KVS_API_KEY",
  "KVS_JWT",
  "KVS_ALLOW_PLAIN_CREDENTIALS",
  "KVS_REWRITE",
  "KVS_SINGLE_PROCESS",
  "KVS_TLS_AUTHORITY",
  "KVS_TLS_CERTIFICATE",
  "KVS_TLS_KEY",
  "KVS_TLS_REVOKED",
  "KVS_TLS_SERVER_NAME",
  "KVS_MASTER_KEY",
]);

/**
 * Puts the configuration together: flags win over environment variables, those over the file, that
 * over defaults.
 *
 * @throws {KvsError} `CONFIG_INVALID`, with every mistake on a line of its own: where it is, which
 *   setting, what it has to be.
 */
export function loadConfig(given: ConfigSources): ServerConfig {
  const sources = { ...given, variables: withoutServiceLinks(given.variables) };
  const mistakes: string[] = [];
  const inFile = sources.file === undefined ? new Map() : readFile(sources.file, mistakes);
  checkVariables(sources.variables, keyVariables(sources, inFile), mistakes);
  const entries = names().map((name) => {
    const setting = SETTINGS[name];
    const found = find(name, sources, inFile);
    if (found === undefined) return [name, setting.fallback] as const;
    const parsed = setting.schema.safeParse(found.value);
    if (parsed.success) return [name, parsed.data] as const;
    for (const { message } of parsed.error.issues) {
      mistakes.push(`${found.place}: ${setting.path} ${message}`);
    }
    return [name, setting.fallback] as const;
  });
  const read = Object.fromEntries(entries) as Record<SettingName, unknown> as ServerConfig;
  const config = placeNode(withRegionDefaults(read, sources, inFile), {
    sources,
    inFile,
    mistakes,
  });
  if (!isLoopback(config.host) && !config.insecure && config.networkEncryption !== "required") {
    const found = find("host", sources, inFile) ?? find("clusterNodes", sources, inFile);
    mistakes.push(
      `${found!.place}: ${SETTINGS.host.path} ${config.host} can be reached from other machines, and ` +
        "encryption is not required: anyone on the network path can read and change everything; pass " +
        "--network-encryption required, use 127.0.0.1, or pass --insecure if you trust every machine on the network",
    );
  }
  mistakes.push(...contradictions(config));
  if (mistakes.length > 0) throw invalid(mistakes);
  return config;
}

/**
 * For each Service in a pod's namespace, Kubernetes sets NAME_SERVICE_HOST, NAME_SERVICE_PORT…, NAME_PORT=tcp://… and
 * NAME_PORT_5000_TCP…. With a Service named `kvs` or `kvs-mongodb`, these look like settings.
 */
function withoutServiceLinks(variables: ConfigSources["variables"]): ConfigSources["variables"] {
  return Object.fromEntries(Object.entries(variables).filter((entry) => !isServiceLink(...entry)));
}

function isServiceLink(name: string, value = ""): boolean {
  if (name.endsWith("_PORT") && /^(?:tcp|udp|sctp):\/\//.test(value)) return true;
  return /_SERVICE_(?:HOST$|PORT(?:_|$))|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_|$)/.test(name);
}

/** A node with a region may be far from the others, and waits longer for its leader. */
function withRegionDefaults(
  config: ServerConfig,
  sources: ConfigSources,
  inFile: ReadonlyMap<string, Found>,
): ServerConfig {
  if (!config.region || find("electionTimeout", sources, inFile) !== undefined) return config;
  return { ...config, electionTimeout: WIDE_AREA_ELECTION_TIMEOUT_MS };
}

/** Where the settings come from, and what is wrong with them. */
interface Findings {
  readonly sources: ConfigSources;
  readonly inFile: ReadonlyMap<string, Found>;
  readonly mistakes: string[];
}

/** Host, port and id follow from the node's place in the cluster, unless they are given. */
function placeNode(config: ServerConfig, from: Findings): ServerConfig {
  if (config.clusterNodes !== "") return placeFounder(config, from);
  if (find("nodeId", from.sources, from.inFile) !== undefined) return config;
  const { nodeName, join, nodeAddress, host, port } = config;
  // Of those that join no two must have one name: an address is its own.
  const address = nodeAddress === "" ? addressOf(host, port) : nodeAddress;
  const named = nodeName === "" && join !== "" ? address : nodeName;
  return named === "" ? config : { ...config, nodeId: named };
}

function placeFounder(config: ServerConfig, { sources, inFile, mistakes }: Findings): ServerConfig {
  const isGiven = (name: SettingName): boolean => find(name, sources, inFile) !== undefined;
  const { clusterNodes, nodeId } = config;
  // The id says which node it is, unless the name does; of one node there is no choice.
  const isChosenById = config.nodeName === "" && isGiven("nodeId") && clusterNodes.includes(",");
  const nodeName = isChosenById ? nameOf(nodeId, clusterNodes) : config.nodeName;
  const place = find("clusterNodes", sources, inFile)!.place;
  try {
    const cluster = parseClusterNodes(clusterNodes, nodeName === "" ? undefined : nodeName);
    const own = cluster.nodes.find(({ name }) => name === cluster.nodeName)!;
    return {
      ...config,
      nodeName,
      host: isGiven("host") ? config.host : own.host,
      port: isGiven("port") ? config.port : own.port,
      nodeId: isGiven("nodeId") ? nodeId : own.name,
    };
  } catch (error) {
    if (!isKvsError(error, "SERVER_BAD_CLUSTER")) throw error;
    mistakes.push(`${place}: ${SETTINGS.clusterNodes.path}: ${withoutCode(error)}`);
    return config;
  }
}

/** In a list of bare addresses a node is called `db1:5000`; its id may say `db1`, as containers are called. */
function nameOf(nodeId: string, clusterNodes: string): string {
  const entries = clusterNodes.split(",").map((entry) => entry.trim());
  const ofHost = entries.filter((entry) => entry.startsWith(`${nodeId}:`));
  return ofHost.length === 1 ? ofHost[0]! : nodeId;
}

function names(): readonly SettingName[] {
  return Object.keys(SETTINGS) as SettingName[];
}

function find(
  name: SettingName,
  sources: ConfigSources,
  inFile: ReadonlyMap<string, Found>,
): Found | undefined {
  const { path, variable, flag } = SETTINGS[name];
  const given = sources.flags[name];
  if (given !== undefined) return { value: given, place: flag.split(" ")[0]! };
  const value = withoutLineEnd(sources.variables[variable] ?? "");
  if (value !== "") return { value, place: variable };
  return inFile.get(path);
}

/**
 * Lines of a file of variables that Windows wrote end in a carriage return, which belongs to the value for those who
 * read the file. A folder that an earlier program made with such a name is still found.
 */
function withoutLineEnd(value: string): string {
  return value.endsWith("\r") && !existsSync(value) ? value.trimEnd() : value;
}

/** The words in the settings of master keys. Some name variables, which may have our prefix. */
function keyVariables(sources: ConfigSources, inFile: ReadonlyMap<string, Found>): string[] {
  return (["keyVariable", "keySource", "otherKeySource"] as const).flatMap((name) => {
    const value = find(name, sources, inFile)?.value;
    return typeof value === "string" ? value.split(/[\s="']/) : [];
  });
}

function checkVariables(
  variables: ConfigSources["variables"],
  ofKeys: readonly string[],
  mistakes: string[],
): void {
  const known = new Set<string>(names().map((name) => SETTINGS[name].variable));
  for (const variable of Object.keys(variables)) {
    if (!variable.startsWith("KVS_") || known.has(variable)) continue;
    if (OTHER_VARIABLES.has(variable) || ofKeys.includes(variable)) continue;
    mistakes.push(`${variable}: unknown setting${suggest(variable, [...known])}`);
  }
}

// By this name the build of the package finds what belongs into the bundle.
const require = createRequire(import.meta.url);
/** Loaded only if there is a file: it takes 40 ms of a start. */
const yaml = (): typeof Yaml => require("yaml");

/**
 * A line up to its value. Text that is copied from a web page has no-break spaces there, which YAML would take for letters.
 * Those within a value stay.
 */
const LINE_HEAD = /^[^\S\r\n]*(?:[\w.]+[^\S\r\n]*:[^\S\r\n]*)?/gm;

/** The scalars of a file by their dotted place. */
function readFile(
  file: { readonly path: string; readonly text: string },
  mistakes: string[],
): Map<string, Found> {
  const { LineCounter, parseDocument } = yaml();
  const lines = new LineCounter();
  const text = file.text.replaceAll(LINE_HEAD, (head) => head.replaceAll(/[\u00A0\u202F]/g, " "));
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false });
  for (const error of document.errors) {
    const { line, col } = lines.linePos(error.pos[0]);
    const hint = error.code === "BAD_DQ_ESCAPE" ? `; write paths as 'C:\\data' or C:/data` : "";
    mistakes.push(`${file.path}:${line}:${col}: ${error.message}${hint}`);
  }
  const found = new Map<string, Found>();
  const placeOf = (offset: number): string => `${file.path}:${lines.linePos(offset).line}`;
  if (document.errors.length === 0) {
    collect(document.contents, { path: "", place: `${file.path}:1` }, { found, mistakes, placeOf });
  }
  return found;
}

interface Collection {
  readonly found: Map<string, Found>;
  readonly mistakes: string[];
  readonly placeOf: (offset: number) => string;
}

/** A section of the file, and where it begins. */
interface Section {
  readonly path: string;
  readonly place: string;
}

function collect(node: unknown, section: Section, into: Collection): void {
  if (isEmpty(node)) return; // nothing is set here
  const { isMap, isScalar } = yaml();
  const prefix = section.path;
  if (!isMap(node)) {
    const what = prefix === "" ? "the file" : prefix;
    into.mistakes.push(`${section.place}: ${what} must contain settings as "name: value" lines`);
    return;
  }
  for (const { key, value } of node.items) {
    const name = isScalar(key) ? String(key.value) : "?";
    const offset = isScalar(key) ? (key.range?.[0] ?? 0) : 0;
    const path = prefix === "" ? name : `${prefix}.${name}`;
    collectMember(path, value, into.placeOf(offset), into);
  }
}

function collectMember(path: string, value: unknown, place: string, into: Collection): void {
  if (paths().includes(path)) {
    if (isEmpty(value)) return;
    into.found.set(path, { value: plain(value), place });
  } else if (sections().includes(path)) {
    collect(value, { path, place }, into);
  } else {
    const elsewhere = paths().find((known) => known.endsWith(`.${path}`)); // written without its section
    const hint =
      elsewhere === undefined
        ? suggest(path, [...paths(), ...sections()])
        : `; did you mean ${elsewhere}?`;
    into.mistakes.push(`${place}: unknown setting ${path}${hint}`);
  }
}

/** A value; also a list or a map where a scalar belongs, for the message that refuses it. */
function plain(node: unknown): unknown {
  const { isCollection, isScalar } = yaml();
  if (isScalar(node)) return node.value;
  return isCollection(node) ? node.toJSON() : node;
}

/** `port:` without a value. */
function isEmpty(node: unknown): boolean {
  return node === null || (yaml().isScalar(node) && node.value === null);
}

function paths(): string[] {
  return names().map((name) => SETTINGS[name].path);
}

function sections(): string[] {
  const above = paths().flatMap((path) => {
    const parts = path.split(".");
    return parts.slice(1).map((_, at) => parts.slice(0, at + 1).join("."));
  });
  return [...new Set(above)];
}

function suggest(name: string, known: readonly string[]): string {
  const closest = closestName(name, known);
  return closest === undefined ? "" : `; did you mean ${closest}?`;
}

export function invalid(mistakes: readonly string[]): KvsError<ConfigErrorCode> {
  const count = mistakes.length === 1 ? "an error" : `${mistakes.length} errors`;
  const message = `the configuration has ${count}:\n  ${mistakes.join("\n  ")}`;
  return new KvsError("CONFIG_INVALID", message, { outcome: "none" });
}
