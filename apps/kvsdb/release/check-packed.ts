import { existsSync, readFileSync, readdirSync } from "node:fs";
import { isBuiltin } from "node:module";
import { basename, dirname, join, relative } from "node:path";

/** A file, or targets by entry or by condition. */
type Targets = string | { readonly [name: string]: Targets };

interface PackedManifest {
  readonly name: string;
  readonly version: string;
  readonly license: string;
  readonly exports: Readonly<Record<string, Targets>>;
  readonly imports?: Readonly<Record<string, Targets>>;
  readonly bin?: Readonly<Record<string, string>>;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly peerDependenciesMeta?: Readonly<Record<string, object>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** Scripts that run at the user's; npm warns of `prepare`, too. */
const INSTALL_SCRIPTS = ["preinstall", "install", "postinstall", "prepare"];
const NEEDED_FILES = ["LICENSE", "README.md"];
/** Modules that a file names in lines of their own: bundles hold such words in texts as well. */
const IMPORTS = /^(?:import|export|\})(?:[^"'\n]*\bfrom)? *["']([^"'\n]+)["']/gm;

/** What a package exports: ".", "./level". */
export function entriesOf(folder: string): string[] {
  return Object.keys(readManifest(folder).exports).filter((entry) => !entry.endsWith(".json"));
}

/**
 * What is wrong with an unpacked package, in words: it lies in `node_modules` beside the others of the release.
 */
export function checkPacked(
  folder: string,
  wanted: { readonly name: string; readonly version: string },
): string[] {
  const manifest = readManifest(folder);
  const files = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)));
  const findings = [
    ...checkManifest(manifest, wanted),
    ...NEEDED_FILES.filter((file) => !files.includes(file)).map((file) => `lacks ${file}`),
    ...targetsOf(manifest)
      .filter((target) => !existsSync(join(folder, target)))
      .map((target) => `names ${target}, which is not there`),
    ...files
      .filter((file) => /(?:^|\/)tests?\/|\.test\.|\.tsbuildinfo$/.test(file))
      .map((file) => `${file} is for those who work on it`),
    ...files.flatMap((file) => checkFile(folder, file, manifest)),
  ];
  return findings.map((finding) => `${wanted.name}: ${finding}`);
}

function readManifest(folder: string): PackedManifest {
  return JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as PackedManifest;
}

function checkManifest(
  manifest: PackedManifest,
  wanted: { readonly name: string; readonly version: string },
): string[] {
  const findings: string[] = [];
  if (manifest.name !== wanted.name) findings.push(`is called ${manifest.name}`);
  if (manifest.version !== wanted.version) findings.push(`has the version ${manifest.version}`);
  if (manifest.license !== "Apache-2.0") findings.push(`has the licence ${manifest.license}`);
  for (const script of INSTALL_SCRIPTS) {
    if (manifest.scripts?.[script] !== undefined) findings.push(`runs ${script} at the user's`);
  }
  for (const name of Object.keys({
    ...manifest.dependencies,
    ...manifest.peerDependencies,
    ...manifest.optionalDependencies,
  })) {
    if (name.startsWith("@kvs/")) findings.push(`makes npm ask the registry for ${name}`);
  }
  return findings;
}

/** The files that the manifest names. */
function targetsOf({ exports, imports = {}, bin = {} }: PackedManifest): string[] {
  return [exports, imports, bin].flatMap(filesOf);
}

function filesOf(targets: Targets): string[] {
  return typeof targets === "string" ? [targets] : Object.values(targets).flatMap(filesOf);
}

function checkFile(folder: string, file: string, manifest: PackedManifest): string[] {
  const path = join(folder, file);
  if (file.endsWith(".map")) {
    const { sources } = JSON.parse(readFileSync(path, "utf8")) as { sources: string[] };
    return sources
      .filter((source) => !existsSync(join(dirname(path), source)))
      .map((source) => `${file} leads to ${source}, which is not there`);
  }
  if (!/\.(?:c?js|d\.ts)$/.test(file)) return [];
  const text = readFileSync(path, "utf8");
  const specifiers = Array.from(text.matchAll(IMPORTS), (match) => match[1]!);
  return specifiers
    .filter((specifier) => !isFound(specifier, path, manifest))
    .map((specifier) => `${file} imports ${specifier}, which is not there`);
}

function isFound(specifier: string, from: string, manifest: PackedManifest): boolean {
  if (isBuiltin(specifier) || manifest.imports?.[specifier] !== undefined) return true;
  if (specifier.startsWith(".")) {
    const target = join(dirname(from), specifier);
    return existsSync(from.endsWith(".d.ts") ? target.replace(/\.[jt]s$/, ".d.ts") : target);
  }
  const name = specifier.split("/", specifier.startsWith("@") ? 2 : 1).join("/");
  if (librariesOf(from, manifest)[name] !== undefined) return true;
  // Layers that keep the scope `@kvs` are installed together, and name each other in no manifest.
  return manifest.name.startsWith("@kvs/") && name.startsWith("@kvs/");
}

/** Only programs that have React import the hook. No other file may need an optional peer in order to load. */
function librariesOf(file: string, manifest: PackedManifest): Readonly<Record<string, unknown>> {
  const isHook = basename(file) === "react.js";
  return (isHook ? manifest.peerDependenciesMeta : manifest.dependencies) ?? {};
}
