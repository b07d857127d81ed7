/**
 * The URLs of backup targets. People paste secrets into URLs, so a refusal never repeats the URL.
 *
 *   /path, ./path, ~/path, file:///path
 *   s3://bucket/prefix?endpoint=…&region=…&profile=…&path_style=…&sdk_dir=…&timeout_ms=…
 *   azblob://container/prefix?account=…&endpoint=…&sdk_dir=…&timeout_ms=…
 */
import { homedir } from "node:os";
import { resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { KvsError, closestName } from "@kvs/env/internal";

export type Target = FolderTarget | CloudTarget;

interface FolderTarget {
  readonly type: "folder";
  readonly url: string;
  readonly timeoutMs: number;
  /** Absolute. */
  readonly path: string;
}

export interface CloudTarget {
  readonly type: "s3" | "azblob";
  /** Without the query. */
  readonly url: string;
  readonly timeoutMs: number;
  /** The bucket, or the container. */
  readonly bucket: string;
  /** Empty, or ends with "/". */
  readonly prefix: string;
  readonly parameters: ReadonlyMap<Parameter, string>;
}

const PARAMETERS = {
  s3: ["endpoint", "region", "profile", "path_style", "sdk_dir", "timeout_ms"],
  azblob: ["account", "endpoint", "sdk_dir", "timeout_ms"],
} as const;

type Parameter = (typeof PARAMETERS)[CloudTarget["type"]][number];

/** Long enough for an SDK's first search for credentials, and short enough to report a silent service soon. */
const TIMEOUT_MS = 15_000;
const FORMS = "a folder path, file:///path, s3://bucket/prefix or azblob://container/prefix";
const CREDENTIALS = {
  s3: "use a role, a profile, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
  azblob:
    "use an identity, AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING",
} as const;

/** @throws {KvsError} `TARGET_INVALID`. */
export function parseTargetUrl(typed: string, baseDir: string): Target {
  // Programs in JavaScript pass anything, most often a variable that is not set.
  const text = typeof typed === "string" ? typed.trim() : "";
  if (text === "") throw invalidUrl(`is empty or not a string; use ${FORMS}`);
  if (/\p{Cc}/u.test(text)) throw invalidUrl("has a line break or another control character");
  if (/(?:AccountKey|SharedAccessSignature)=/i.test(text)) {
    const advice = "put it in AZURE_STORAGE_CONNECTION_STRING, and use azblob://container/prefix";
    throw invalidUrl(`is a connection string; ${advice}`);
  }
  // One letter before a colon is a drive of Windows.
  const scheme = /^([a-z][a-z\d+.-]+):/i.exec(text)?.[1]?.toLowerCase();
  if (scheme === "s3" || scheme === "azblob") {
    return parseCloudUrl(scheme, text.slice(scheme.length + 1), baseDir);
  }
  const path = resolve(baseDir, scheme === undefined ? plainPath(text) : pathOfUrl(scheme, text));
  return { type: "folder", url: pathToFileURL(path).href, timeoutMs: TIMEOUT_MS, path };
}

function pathOfUrl(scheme: string, text: string): string {
  if (scheme === "http" || scheme === "https") {
    const forms =
      "s3://bucket/prefix?endpoint=https://host or azblob://container/prefix?account=NAME";
    throw invalidUrl(
      `is an HTTP address, which does not identify the storage service; use ${forms}`,
    );
  }
  if (scheme !== "file") {
    throw invalidUrl(`has an unsupported scheme; use ${FORMS}`);
  }
  if (!/^file:(?:\/(?!\/)|\/\/(?:localhost)?\/)/i.test(text)) {
    throw invalidUrl(
      "must have three slashes and an absolute path, as in file:///mnt/backups, or be a plain path",
    );
  }
  try {
    const path = fileURLToPath(text);
    if (!/[?#]/.test(text) && !path.includes("\0")) return path;
  } catch {
    // A "%" that begins no escape has the same remedy.
  }
  throw invalidUrl(
    'has "?", "#" or "%" in its path; a folder takes no parameters, so give a plain path',
  );
}

/** A mistyped URL must not become a local folder, in which the backups would be lost with the machine. */
function plainPath(text: string): string {
  if (/^["']|:\/\/|^(?:s3|azblob|file)[;/]\//i.test(text)) {
    throw invalidUrl(`is malformed or has quotes around it; use ${FORMS}`);
  }
  return text.replace(/^~(?=[/\\]|$)/, () => homedir());
}

function parseCloudUrl(type: CloudTarget["type"], rest: string, baseDir: string): CloudTarget {
  const { noun, form } = BUCKETS[type];
  const [, bucket, path = "", query = ""] = /^\/\/([^/?]+)([^?]*)(?:\?(.*))?$/.exec(rest) ?? [];
  if (bucket === undefined) throw invalidUrl(`is missing the ${noun} name; use ${form}`);
  if (/[:@]/.test(bucket) && `${bucket}${path}`.includes("@")) {
    throw invalidUrl(`must not contain credentials or an account before "@"; ${CREDENTIALS[type]}`);
  }
  checkBucket(type, bucket);
  // As in the makers' command lines, the prefix is taken literally, without escapes.
  const parts = path.split("/").filter((part) => part !== "");
  if (parts.some((part) => /^\.\.?$|[\\&#*]/.test(part))) {
    throw invalidUrl(
      'must not have ".", "..", "\\", "&", "#" or "*" in its prefix; query parameters start with "?"',
    );
  }
  const parameters = parseParameters(type, query);
  const sdkDir = parameters.get("sdk_dir");
  if (sdkDir !== undefined) parameters.set("sdk_dir", resolve(baseDir, plainPath(sdkDir)));
  return {
    type,
    url: [`${type}://${bucket}`, ...parts].join("/"),
    timeoutMs: Number(parameters.get("timeout_ms") ?? TIMEOUT_MS),
    bucket,
    prefix: parts.map((part) => `${part}/`).join(""),
    parameters,
  };
}

const BUCKETS = {
  s3: { noun: "bucket", form: "s3://bucket/prefix", pattern: /^[a-z\d][a-z\d.-]{1,61}[a-z\d]$/ },
  azblob: {
    noun: "container",
    form: "azblob://container/prefix",
    pattern: /^[a-z\d][a-z\d-]{1,61}[a-z\d]$/,
  },
} as const;

function checkBucket(type: CloudTarget["type"], bucket: string): void {
  const { noun, form, pattern } = BUCKETS[type];
  if (
    /:|\.(?:amazonaws\.com|cloudflarestorage\.com|windows\.net)$|^\d+(?:\.\d+){3}$/.test(bucket)
  ) {
    throw invalidUrl(`has a host name instead of the ${noun}; use ${form}?endpoint=https://host`);
  }
  if (pattern.test(bucket)) return;
  throw invalidUrl(
    `has an invalid ${noun} name: it must consist of 3 to 63 lower-case letters, digits or hyphens`,
  );
}

const VALUES: Readonly<Record<Parameter, readonly [pattern: RegExp, description: string]>> = {
  endpoint: [
    /^https?:\/\/[^@?#\s]+$/i,
    "an address such as https://host:9000, without credentials or a query",
  ],
  region: [/^[a-z\d][a-z\d-]*$/i, "a region such as eu-west-1"],
  profile: [/^\S+$/, "the name of a profile"],
  path_style: [/^(?:true|false)$/, "true or false"],
  account: [/^[a-z\d]{3,24}$/, "the name of a storage account"],
  sdk_dir: [/./, "a folder"],
  timeout_ms: [/^[1-9]\d{0,6}$/, "a number of milliseconds from 1 to 9999999"],
};

function parseParameters(type: CloudTarget["type"], query: string): Map<Parameter, string> {
  const known: readonly Parameter[] = PARAMETERS[type];
  const given = new URLSearchParams(query.replaceAll("+", "%2B"));
  if ([...given.keys()].some((name) => /^sig$|secret|key|token|password|credential/i.test(name))) {
    throw invalidUrl(`must not contain credentials; ${CREDENTIALS[type]}`);
  }
  const parameters = new Map<Parameter, string>();
  for (const [typed, value] of given) {
    const name = known.find((each) => each === typed);
    if (name === undefined) {
      const closest = closestName(typed, known);
      const advice =
        closest === undefined
          ? `valid parameters: ${known.join(", ")}`
          : `did you mean ${closest}?`;
      throw invalidUrl(`has an unknown parameter; ${advice}`);
    }
    if (parameters.has(name)) throw invalidUrl(`has the parameter ${name} twice`);
    const [pattern, description] = VALUES[name];
    if (!pattern.test(value) || (name === "endpoint" && !URL.canParse(value))) {
      throw invalidUrl(`has an invalid ${name}: it must be ${description}`);
    }
    parameters.set(name, value);
  }
  return parameters;
}

function invalidUrl(what: string): KvsError {
  return new KvsError("TARGET_INVALID", `the URL of the backup target ${what}`, {
    outcome: "none",
  });
}
