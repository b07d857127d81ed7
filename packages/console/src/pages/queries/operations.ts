/** The answers of `GET /operations` and `GET /connections`, with the node that has given them. */
import type { CallerDescription, OperationDescription } from "@kvs/protocol";

export interface Caller extends CallerDescription, Pick<OperationDescription, "ageMs"> {
  readonly node: string;
}

export type Operation = OperationDescription & Caller;

/** The holder of some locks, and those who wait for them. */
export interface Blockage {
  readonly node: string;
  /** The id of a transaction, or the name of a single write. */
  readonly name: string;
  /** Absent for a prepared transaction, for the node's own work, and for an operation that the viewer may not see. */
  readonly holder: Operation | undefined;
  readonly waiters: readonly Operation[];
}

/** Holders that wait for nobody come first, because stopping one of them frees its whole chain. */
export function blockagesOf(operations: readonly Operation[]): Blockage[] {
  // A transaction shares its wait with its requests, which say more.
  const explained = new Set(
    operations
      .filter(({ type, waitsFor }) => type !== "transaction" && waitsFor !== undefined)
      .map(({ node, transaction }) => `${node} ${transaction}`),
  );
  const waiting = operations.filter(
    ({ node, type, transaction, waitsFor }) =>
      waitsFor !== undefined &&
      (type !== "transaction" || !explained.has(`${node} ${transaction}`)),
  );
  const groups = Map.groupBy(waiting, ({ node, waitsFor }) => `${node} ${waitsFor!.holder}`);
  const blockages = Array.from(groups.values(), (waiters): Blockage => {
    const { node, waitsFor } = waiters[0]!;
    const holder = operations.find((each) => each.node === node && each.id === waitsFor!.operation);
    return { node, name: waitsFor!.holder, holder, waiters };
  });
  const rank = ({ holder }: Blockage): number => Number(holder?.waitsFor !== undefined);
  return blockages.toSorted((a, b) => rank(a) - rank(b) || b.waiters.length - a.waiters.length);
}

export function stateOf({
  isKilled,
  waitsFor,
  isActive,
}: Operation): "stopping" | "waiting" | "running" | "idle" {
  if (isKilled) return "stopping";
  if (waitsFor !== undefined) return "waiting";
  return isActive ? "running" : "idle";
}

/** Such as `find in shop.orders`. */
export function titleOf({ type, name, transaction, database, collection }: Operation): string {
  const place = [database, collection].filter(Boolean).join(".");
  const what = type === "transaction" ? `transaction ${transaction}` : name;
  return place === "" ? `${what}` : `${what} in ${place}`;
}

/** What its user has to know before an operation is stopped. */
export function effectOfStop({ type, transaction }: Operation): string {
  if (type === "indexBuild")
    return "If this operation's account started the build, the unfinished index will be dropped.";
  if (transaction !== undefined) return "The whole transaction will be rolled back.";
  return "The caller will get an error. Only changes that are already committed will be kept.";
}
