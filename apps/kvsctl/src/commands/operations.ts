import type { ConnectedDatabase } from "@kvs/client";
import type { CallerDescription, OperationDescription, SlowQuery, Usage } from "@kvs/protocol";
import { CommandFailure, type Invocation, withDatabase } from "../invocation.ts";
import { type Output, counted } from "../output.ts";
import { duration } from "../units.ts";

/** Prints a few lines for each operation. A table would cut the query, which is what tells two of them apart. */
export function listOperations(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withNode(invocation, async (database) => {
    const { node, operations, omittedCount } = await database.operations().list();
    for (const operation of operations) {
      if (output.isJson) await output.value({ node, ...operation });
      else await output.line(linesOf(operation).join("\n    "));
    }
    await output.say(`${counted(operations.length, "operation")} on node ${node}`);
    noteOmitted(omittedCount);
  });
}

export function killOperation(invocation: Invocation, id: number): Promise<void> {
  const { output } = invocation;
  return withNode(invocation, async (database) => {
    if (!(await database.operations().kill(id))) {
      const { nodeName } = await database.cluster().getClusterStatus();
      throw new CommandFailure(
        `node ${nodeName} has no operation ${id}: it has finished, ` +
          "or is running on another node (select that node with --url)",
      );
    }
    if (output.isJson) await output.value({ id, isKilled: true });
    else
      await output.say(
        `killed operation ${id}; a write that was already committing will still complete`,
      );
  });
}

export function listConnections(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withNode(invocation, async (database) => {
    const { node, connections, omittedCount } = await database.operations().connections();
    const headings = ["address", "protocol", "account", "client", "age", "operations"];
    await print(output, connections, headings, (each) => [
      each.address,
      each.protocol,
      each.account,
      each.appName ?? each.client,
      duration(each.ageMs),
      each.operationCount,
    ]);
    await output.say(`${counted(connections.length, "connection")} to node ${node}`);
    noteOmitted(omittedCount);
  });
}

export function showTop(invocation: Invocation): Promise<void> {
  const { output } = invocation;
  return withNode(invocation, async (database) => {
    const { node, collections } = await database.operations().top();
    const headings = ["collection", "time", "reads", "read time", "writes", "write time"];
    await print(output, collections, headings, (each) => [
      `${each.database}.${each.collection}`,
      duration(each.total.timeMs),
      ...cellsOf(each.queries, each.steps),
      ...cellsOf(each.inserts, each.updates, each.deletes),
    ]);
    await output.say(
      `${counted(collections.length, "collection")} used since node ${node} started`,
    );
  });
}

export function listSlowQueries(invocation: Invocation, threshold?: number | "off"): Promise<void> {
  const { output } = invocation;
  return withNode(invocation, async (database) => {
    if (threshold !== undefined)
      await database
        .operations()
        .setSlowQueryThreshold(threshold === "off" ? undefined : threshold);
    const { thresholdMs, queries } = await database.operations().slowQueries();
    for (const query of queries) {
      if (output.isJson) await output.value(query);
      else await output.line(linesOfSlow(query).join("\n    "));
    }
    await output.say(
      thresholdMs === undefined
        ? "the server is not recording slow queries; to turn this on, add --threshold 100ms"
        : `${counted(queries.length, "query shape")} took ${duration(thresholdMs)} or more`,
    );
  });
}

/** Connects to the node that the URL names, also if another one leads. */
function withNode(
  invocation: Invocation,
  body: (database: ConnectedDatabase) => Promise<void>,
): Promise<void> {
  return withDatabase(invocation, body, { directConnection: true });
}

function linesOf(operation: OperationDescription): string[] {
  const { id, type, name, database, collection, ageMs, transaction, waitsFor } = operation;
  const place = [database, collection].filter((part) => part !== undefined).join(".");
  const what =
    type === "request" || type === "indexBuild" ? name : `${type} ${name ?? transaction}`;
  const lines = [
    `${id}  ${duration(ageMs)}  ${stateOf(operation)}  ${what}  ${place}`,
    callerOf(operation),
  ];
  const text = operation.query ?? operation.shape;
  if (text !== undefined) lines.push(text);
  if (transaction !== undefined && type !== "transaction")
    lines.push(`in transaction ${transaction}`);
  if (waitsFor !== undefined) {
    const holder =
      waitsFor.operation === undefined ? waitsFor.holder : `operation ${waitsFor.operation}`;
    lines.push(
      `has waited ${duration(waitsFor.waitedMs)} for ${waitsFor.key ?? "a lock"}, which ${holder} holds`,
    );
  }
  return lines.map(oneLine);
}

function stateOf({ isKilled, waitsFor, isActive }: OperationDescription): string {
  if (isKilled) return "killed";
  if (waitsFor !== undefined) return "waiting";
  return isActive ? "running" : "idle";
}

function callerOf({ account, address, protocol, appName, client }: CallerDescription): string {
  return `${account === "" ? "anonymous" : account} at ${address}, ${appName ?? client} over ${protocol}`;
}

function linesOfSlow(query: SlowQuery): string[] {
  const { database, collection, text, count, timeMs, timeMsMax, plan, suggestedIndex } = query;
  const lines = [
    `${database}.${collection}  ${text}`,
    `${counted(count, "time")}, ${duration(timeMs)} in total, longest ${duration(timeMsMax)}; plan: ${plan}`,
    `examined ${query.keysExamined} keys and ${query.documentsExamined} documents, returned ${query.documentsReturned}`,
  ];
  if (suggestedIndex !== undefined) {
    const { furtherIndexes = [], suggestedCollation } = query;
    const keys = [suggestedIndex, ...furtherIndexes].map((key) => JSON.stringify(key));
    const what = keys.length === 1 ? "an index" : "these indexes together";
    const how = suggestedCollation && `, with the collation ${JSON.stringify(suggestedCollation)}`;
    lines.push(`${what} would help: ${keys.join(" and ")}${how ?? ""}`);
  }
  return lines.map(oneLine);
}

/** Clients choose their own names, and one with a line break could pass for another operation. */
function oneLine(text: string): string {
  return text.replaceAll(/[\n\r]/g, " ");
}

async function print<T>(
  output: Output,
  items: readonly T[],
  headings: readonly string[],
  rowOf: (item: T) => readonly unknown[],
): Promise<void> {
  if (output.isJson) for (const item of items) await output.value(item);
  else if (items.length > 0) await output.table(headings, items.map(rowOf));
}

function cellsOf(...usages: readonly Usage[]): [count: number, time: string] {
  const timeMs = usages.reduce((sum, usage) => sum + usage.timeMs, 0);
  return [usages.reduce((sum, { count }) => sum + count, 0), duration(timeMs)];
}

function noteOmitted(count: number): void {
  if (count > 0) process.stderr.write(`kvsctl: ${count} newer entries are not shown\n`);
}
