/**
 * What `authorized`, the roles and the audit log decide about every request. Programs and operators rely on these
 * decisions, so request-decisions.txt may gain requests, and a changed line there is a changed promise.
 */
import { type Clock } from "@kvs/env";
import {
  type DataRequest,
  type DatabaseExecutor,
  type Grant,
  REQUEST_FORMATS,
  authorized,
  protocolError,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { forbidden } from "../src/access/refusals.ts";
import {
  BUILT_IN_ROLES,
  GRANTED_OPERATIONS,
  Rights,
  accessOf,
  concernsServer,
  covers,
  grantsOf,
} from "../src/accounts/rights.ts";
import { auditGuard } from "../src/audit/audit-guard.ts";
import { type AuditLog } from "../src/audit/audit-log.ts";
import { parseAuditRules } from "../src/audit/audit-rules.ts";
import { ANN } from "./audit-world.ts";
import { SAMPLES } from "./request-samples.ts";

const LEGEND = `The caller is connected to the database app. c, d and e are collections, and * stands for all databases.

authorize  the questions that a program's own check is asked
needs      what a caller without rights is refused for, one after the other, if it is granted each
allowed    the roles that allow the request; the others are refused for the first need, unless "refused" names them
audit      the categories that record it, each with the places to which its rule may be narrowed; "denied:" is after a refusal
record     its members with audit data "none"; keys, values: what these levels add
`;

const CALLER = { principal: ANN, database: "app", client: "", end() {}, onEnd() {} };

/** The built-in roles, and narrow grants that are named after what they allow. */
const ROLES: readonly (readonly [string, readonly Grant[]])[] = [
  ...[...BUILT_IN_ROLES.keys(), "admin@app", "read@other"].map(
    (name) => [name, grantsOf([name], new Map())] as const,
  ),
  ["admin/c", [{ access: "admin", collection: "c" }]],
  ["writeOnly", [{ access: "write" }]],
  ["stats/d", [{ access: "read", collection: "d", operations: ["stats"] }]],
  ["count/c", [{ access: "read", collection: "c", operations: ["count"] }]],
  ["indexes", [{ access: "read", operations: ["indexes"] }]],
  ["alter", [{ access: "admin", operations: ["insert", "changeCollection"] }]],
];

const PLACES = ["", "@app", "@other", "@app/c", "@app/d", "@app/e"];

test("every request gets the recorded questions, verdicts and audit records", async () => {
  const blocks = [LEGEND, operationLines().join("\n")];

  for (const [type, samples] of Object.entries(SAMPLES)) {
    for (const [variant, [fields, answer]] of Object.entries(samples)) {
      const request = { type, ...fields } as DataRequest;
      const lines = [
        ["authorize", await questionsOf(request, answer)],
        ...verdictsOf(request),
        ...(await auditOf(request, answer)),
      ].filter(([, text]) => text !== "");
      const shown = lines.map(([label, text]) => `  ${label!.padEnd(10)} ${text}`);
      blocks.push([`\n${type} ${variant}`.trimEnd(), ...shown].join("\n"));
    }
  }

  await expect(`${blocks.join("\n")}\n`).toMatchFileSnapshot("request-decisions.txt");
});

/** The operations that a grant may name, by the access that they take. */
function operationLines(): string[] {
  const groups = Map.groupBy(GRANTED_OPERATIONS.toSorted(), (operation) => {
    const isForWriters = accessOf(operation) === "read" && covers({ access: "write" }, operation);
    const access = isForWriters ? "read or write" : accessOf(operation);
    return concernsServer(operation) ? `${access} *` : access;
  });
  return Array.from(
    groups,
    ([name, list]) => `operations of ${name}: ${list.join(" ")}`,
  ).toSorted();
}

/** Makes a request where it belongs: in a transaction that has written, or in the database. */
async function ask(executor: DatabaseExecutor, request: DataRequest): Promise<void> {
  const { scope, answer: format } = REQUEST_FORMATS[request.type];
  const target = scope === "transaction" ? await executor.begin({}) : executor;
  if (scope === "transaction") await target.execute({ type: "put", key: "k", value: 1 }, {});
  const answer: unknown = await target.execute(request, {});
  if (format.type === "batches") await (answer as { next(): Promise<unknown> }).next();
}

function answering(asked: DataRequest, answer: () => unknown): DatabaseExecutor {
  const execute = async (request: DataRequest): Promise<unknown> => {
    if (request !== asked) return 1;
    if (REQUEST_FORMATS[request.type].answer.type !== "batches") return answer();
    return { next: async () => ({ items: [answer()], isEnd: true }), close() {} };
  };
  const begin = async (): Promise<unknown> => ({ id: "t", isOpen: true, execute });
  return { execute, begin } as DatabaseExecutor;
}

async function questionsOf(request: DataRequest, answer: unknown): Promise<string> {
  const questions: string[] = [];
  const inner = answering(request, () => answer);
  const guarded = authorized(inner, "app", ({ access, database, collection, request: asked }) => {
    const place = collection === undefined ? database : `${database}/${collection}`;
    if (asked === request) questions.push(`${access} ${place}`);
    return true;
  });
  await ask(guarded, request);
  return questions.join(", ") || "nothing";
}

const REFUSAL =
  /^FORBIDDEN: the user "ann" needs (\w+) access to (?:collection "(\w*)" of )?(database "app"|all databases), for the operation (\w+); ask the server's administrator$/;

/** The grant that the message of a refusal asks for; `undefined` if the request is allowed. */
function refusalOf(grants: readonly Grant[], request: DataRequest): Grant | undefined {
  const need = new Rights(grants, "app").missingFor(request);
  if (need === undefined) return undefined;
  const { message, details } = forbidden(CALLER, need);
  expect(message).toMatch(REFUSAL);
  const [, access, collection, place, operation] = REFUSAL.exec(message)!;
  expect(details).toEqual({ access, database: "app", operation });
  const database = place === "all databases" ? undefined : "app";
  return { access: access as Grant["access"], database, collection, operations: [operation!] };
}

function textOf({ access, operations, database = "*", collection }: Grant): string {
  return `${access} ${operations![0]} ${database}${collection === undefined ? "" : `/${collection}`}`;
}

function verdictsOf(request: DataRequest): string[][] {
  const granted: Grant[] = [];
  const needs: string[] = [];
  for (let need = refusalOf([], request); need !== undefined; need = refusalOf(granted, request)) {
    const isGranted = needs.includes(textOf(need));
    needs.push(isGranted ? `${textOf(need)} again, until it may read there` : textOf(need));
    granted.push(isGranted ? { access: "read", collection: need.collection } : need);
    expect(needs.length).toBeLessThan(10);
  }
  if (needs.length === 0) return [["needs", "nothing"]];
  const groups = Map.groupBy(ROLES, ([, grants]) => {
    const need = refusalOf(grants, request);
    return need && textOf(need);
  });
  const names = (verdict?: string): string =>
    (groups.get(verdict) ?? []).map(([name]) => name).join(" ");
  const others = [...groups.keys()].filter((each) => each !== undefined && each !== needs[0]);
  return [
    ["needs", needs.join(", ")],
    ["allowed", names()],
    ["refused", others.map((verdict) => `${names(verdict)}: ${verdict}`).join("; ")],
  ];
}

/** The members of the request's record, without those that tell the caller; `undefined` if there is no record. */
async function recordOf(
  request: DataRequest,
  answer: () => unknown,
  rules: string,
  data = "none",
): Promise<string | undefined> {
  const records: string[] = [];
  const add = (_trail: unknown, members: string): void => void records.push(members);
  const log = { rules: parseAuditRules(rules), data, add, whenWritten() {} };
  const guard = auditGuard({} as Clock, log as unknown as AuditLog);
  await ask(guard(answering(request, answer), CALLER), request).catch((error: unknown) => {
    expect(error).toMatchObject({ code: "FORBIDDEN" });
  });
  const own = records.findLast((members) => members.includes(`"action":"${request.type}"`));
  return own
    ?.replace(`"action":"${request.type}",`, "")
    .replace(/,"user":.*"database":"app"/, "")
    .replace(',"outcome":"ok"', "")
    .slice(1);
}

function refuse(): never {
  throw protocolError("FORBIDDEN", "no");
}

async function auditOf(request: DataRequest, answer: unknown): Promise<string[][]> {
  const succeed = (): unknown => answer;
  const rulesFor = async (category: string, outcome: () => unknown): Promise<string> => {
    const places: string[] = [];
    for (const place of PLACES) {
      if ((await recordOf(request, outcome, category + place)) !== undefined) places.push(place);
    }
    return places.length === 0 ? "" : category + places.join(" ");
  };
  const rules: string[] = [];
  for (const category of ["login", "read", "write", "admin", "denied"])
    rules.push(await rulesFor(category, succeed));
  rules.push(await rulesFor("denied", refuse).then((each) => each.replace("denied", "denied:")));
  const [none = "", keys = "", values = ""] = await Promise.all(
    ["none", "keys", "values"].map((data) => recordOf(request, succeed, "all", data)),
  );
  return [
    ["audit", rules.filter((each) => each !== "").join(", ")],
    ["record", none],
    ["keys", addedTo(none, keys)],
    ["values", values === keys ? "" : addedTo(none, values)],
  ];
}

/** The members of a longer record that a shorter one lacks. */
function addedTo(shorter: string, longer: string): string {
  const known = new Set(shorter.split(/,(?=")/));
  return longer
    .split(/,(?=")/)
    .filter((part) => !known.has(part))
    .join(",");
}
