/** Each node knows only its own operations, slow queries and reads of indexes, so these pages ask all of them. */
import { isApiError, messageOf } from "../../api/api-error.ts";
import { type Api } from "../../api/api.ts";
import type { ClusterStatus } from "@kvs/protocol";

/** A node that is down must not hold up the answers of the others for long. */
const OTHER_NODE_MS = 10_000;

type Cluster = Pick<ClusterStatus, "nodeName" | "members" | "replicas">;

export interface NodeAnswers<T> {
  /** That of the node which serves the console comes first. */
  readonly answers: readonly { readonly node: string; readonly value: T }[];
  readonly failures: readonly { readonly node: string; readonly error: unknown }[];
}

/** The options that send a call to one node. */
interface ToNode {
  readonly query: { readonly node: string | undefined };
  readonly signal: AbortSignal | undefined;
}

/** The options of a call to a node that may be down. */
export function toNode(node: string, signal: AbortSignal | undefined): ToNode {
  const limited = AbortSignal.any([
    AbortSignal.timeout(OTHER_NODE_MS),
    ...(signal ? [signal] : []),
  ]);
  return { query: { node }, signal: limited };
}

/** Asks every node that holds data, or only the one that is named. @throws the first error if none answers. */
export async function askNodes<T>(
  api: Api,
  signal: AbortSignal | undefined,
  ask: (to: ToNode) => Promise<T>,
  only?: string,
): Promise<NodeAnswers<T>> {
  if (only !== undefined) {
    const value = await ask(toNode(only, signal)).catch((error: unknown) => {
      throw new Error(explainFailure({ node: only, error }), { cause: error });
    });
    return { answers: [{ node: only, value }], failures: [] };
  }
  const { nodeName, members, replicas = [] } = await api.get<Cluster>("/cluster", { signal });
  const others = [...members.filter(({ role }) => role !== "witness"), ...replicas]
    .map(({ name }) => name)
    .filter((name) => name !== nodeName);
  const outcomes = await Promise.allSettled([
    ask({ query: { node: undefined }, signal }),
    ...others.map((node) => ask(toNode(node, signal))),
  ]);
  const names = [nodeName, ...others];
  const answers = outcomes.flatMap((outcome, at) =>
    outcome.status === "fulfilled" ? [{ node: names[at]!, value: outcome.value }] : [],
  );
  const failures = outcomes.flatMap((outcome, at) =>
    outcome.status === "rejected" ? [{ node: names[at]!, error: outcome.reason as unknown }] : [],
  );
  if (answers.length === 0) throw failures[0]!.error;
  return { answers, failures };
}

/** Why a node has given no answer, as sentences. The cluster has just listed the node, so "not found" means that it cannot be reached. */
export function explainFailure({ node, error }: NodeAnswers<unknown>["failures"][number]): string {
  if (isApiError(error, "HTTP_NOT_FOUND"))
    return `Node ${node} is unreachable. It may be stopped or cut off from the network, or its HTTP API may be off.`;
  if (error instanceof Error && error.name === "TimeoutError")
    return (
      `Node ${node} did not respond within ${OTHER_NODE_MS / 1000} seconds. ` +
      `It may be overloaded or cut off from the network.`
    );
  return `The request to node ${node} failed. ${messageOf(error)}`;
}

/** The items of all answers, each with its node. */
export function itemsOf<T, Item>(
  { answers }: NodeAnswers<T>,
  pick: (value: T) => readonly Item[],
): (Item & { readonly node: string })[] {
  return answers.flatMap(({ node, value }) => pick(value).map((item) => ({ ...item, node })));
}
