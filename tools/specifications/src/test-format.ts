/**
 * The files of MongoDB's unified test format, as far as the tests of a server use it.
 *
 * Source: unified-test-format.md of mongodb/specifications.
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { BSON, type Document } from "mongodb";

/** Folders below `source`. The tests of logging concern only the driver. */
const FOLDERS = [
  "change-streams",
  "collection-management",
  "command-logging-and-monitoring/tests/monitoring",
  "crud",
  "read-write-concern",
  "retryable-reads",
  "retryable-writes",
  "sessions",
  "transactions",
  "transactions-convenient-api",
];

/** A test, with what its file says for all of its tests. */
export interface Case {
  /** Its file's path below `source`, a colon, and its description. */
  readonly name: string;
  readonly file: Omit<TestFile, "tests">;
  readonly test: Test;
}

interface TestFile {
  readonly schemaVersion?: string;
  readonly runOnRequirements?: readonly Requirement[];
  readonly createEntities?: readonly Document[];
  readonly initialData?: readonly CollectionData[];
  readonly tests: readonly Test[];
}

interface Test {
  readonly description: string;
  readonly skipReason?: string;
  readonly runOnRequirements?: readonly Requirement[];
  readonly operations: readonly Operation[];
  readonly expectEvents?: readonly ExpectedEvents[];
  readonly outcome?: readonly CollectionData[];
}

interface Requirement {
  readonly minServerVersion?: string;
  readonly maxServerVersion?: string;
  readonly topologies?: readonly string[];
  readonly serverless?: string;
  readonly auth?: boolean;
}

export interface CollectionData {
  readonly databaseName: string;
  readonly collectionName: string;
  readonly documents: readonly Document[];
}

export interface Operation {
  readonly name: string;
  readonly object: string;
  readonly arguments?: Document;
  readonly expectError?: Document;
  readonly expectResult?: unknown;
  readonly saveResultAsEntity?: string;
  readonly ignoreResultAndError?: boolean;
}

export interface ExpectedEvents {
  readonly client: string;
  readonly eventType?: "command" | "cmap";
  readonly events: readonly Document[];
  readonly ignoreExtraEvents?: boolean;
}

/** All tests of a checkout, and the files that have another format. */
export function readCases(checkout: string): { cases: Case[]; otherFiles: string[] } {
  const cwd = join(checkout, "source");
  const paths = FOLDERS.flatMap((folder) => globSync(`${folder}/**/*.json`, { cwd }).toSorted());
  const cases: Case[] = [];
  const otherFiles: string[] = [];
  for (const path of paths) {
    const { tests, ...file } = JSON.parse(readFileSync(join(cwd, path), "utf8")) as TestFile;
    if (file.schemaVersion === undefined) otherFiles.push(path);
    else {
      for (const [at, test] of tests.entries()) {
        const isFirst = tests.findIndex((each) => each.description === test.description) === at;
        const name = `${path}: ${test.description}${isFirst ? "" : ` (${at})`}`;
        cases.push(revived({ name, file, test }) as Case);
      }
    }
  }
  return { cases, otherFiles };
}

const WRAPPERS = /^\$(?:number(?:Int|Long|Double|Decimal)|oid|date|binary|timestamp|code)$/u;

/**
 * A copy with values of BSON, because the driver writes into what it is given. Plain numbers stay plain: its options take
 * no others.
 */
function revived(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(revived);
  if (WRAPPERS.test(Object.keys(value)[0] ?? ""))
    return BSON.EJSON.deserialize(value, { relaxed: false });
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, revived(each)]));
}

/** Why a test is not for a replica set of this version that needs no login; `undefined` if it is. */
export function whySkipped({ file, test }: Case, version: string): string | undefined {
  const unmet = [file.runOnRequirements, test.runOnRequirements].find(
    (list) => list?.some((each) => isMet(each, version)) === false,
  );
  return test.skipReason ?? (unmet && `needs ${JSON.stringify(unmet)}`);
}

function isMet(requirement: Requirement, version: string): boolean {
  const { minServerVersion = version, maxServerVersion = version, topologies } = requirement;
  return (
    rank(minServerVersion) <= rank(version) &&
    rank(version) <= rank(maxServerVersion) &&
    topologies?.includes("replicaset") !== false &&
    requirement.serverless !== "require" &&
    requirement.auth !== true
  );
}

function rank(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map((part) => parseInt(part, 10));
  return (major * 1000 + minor) * 1000 + patch;
}
