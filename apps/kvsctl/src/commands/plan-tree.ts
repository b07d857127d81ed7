/** Draws an explanation as a tree. The steps stand in the order in which the documents pass them. */
import {
  type Explanation,
  type IndexRead,
  type PipelineExplanation,
  type PlanDescription,
  type StageExplanation,
  describeBounds,
  describeSearch,
} from "@kvs/protocol/internal";
import { counted } from "../output.ts";

interface Branch {
  readonly text: string;
  readonly branches?: readonly Branch[];
}

export function queryTree(collection: string, explanation: Explanation): string[] {
  return linesOf({
    text: `find in ${collection}: ${resultOf(explanation)}`,
    branches: branchesOf(explanation),
  });
}

export function pipelineTree(collection: string, explanation: PipelineExplanation): string[] {
  const { query, stages } = explanation;
  const [first, ...rest] = stages;
  // The query of a search has nothing but the search's work.
  const isSearch = query !== undefined && first?.search !== undefined;
  const shown = isSearch ? [{ ...query, ...first }, ...rest] : stages;
  const source = query && {
    text: `query: ${counted(query.documentsReturned, "document")}`,
    branches: branchesOf(query),
  };
  return linesOf({
    text: `pipeline on ${collection}: ${resultOf(explanation)}`,
    branches: [...(source === undefined || isSearch ? [] : [source]), ...shown.map(stageOf)],
  });
}

function resultOf({ documentsReturned, timeMs }: Explanation | PipelineExplanation): string {
  return `${counted(documentsReturned, "document")} in ${Math.round(timeMs)} ms`;
}

function branchesOf(explanation: Explanation): Branch[] {
  const { plan, rejectedPlans, isCached, keysExamined, documentsExamined } = explanation;
  const { suggestedIndex } = explanation;
  const branches = [planOf(plan)];
  if (plan.isCovered) branches.push({ text: "read the fields from the index alone" });
  if (plan.filtersDocuments) branches.push({ text: "apply the filter to the documents read" });
  if (plan.sortsDocuments) branches.push({ text: "sort, because no index provides the order" });
  branches.push({ text: examined(keysExamined, documentsExamined) });
  if (isCached) branches.push({ text: "the plan was cached from an earlier query of this shape" });
  if (rejectedPlans.length > 0)
    branches.push({ text: "rejected plans", branches: rejectedPlans.map(planOf) });
  if (suggestedIndex !== undefined)
    branches.push({ text: `an index would help: ${JSON.stringify(suggestedIndex)}` });
  return branches;
}

function planOf({ type, reads, estimatedRows }: PlanDescription): Branch {
  const estimate = `about ${counted(estimatedRows, "row")}`;
  if (type === "scan") return { text: `scan the whole collection, ${estimate}` };
  if (reads.length === 1) return { text: `${readOf(reads[0]!)}, ${estimate}` };
  return { text: `${type}, ${estimate}`, branches: reads.map((read) => ({ text: readOf(read) })) };
}

function readOf(read: IndexRead): string {
  return `read index ${read.index}${read.isReverse ? " backwards" : ""} (${describeBounds(read)})`;
}

function stageOf(stage: StageExplanation): Branch {
  const { name, documentsReturned, method, keysExamined, documentsExamined, hasSpilled } = stage;
  const branches: Branch[] = [];
  if (stage.search !== undefined)
    branches.push({ text: `read index ${describeSearch(stage.search)}` });
  if (method !== undefined)
    branches.push({ text: method === "count" ? "counted by the query" : `${method} join` });
  if (keysExamined !== undefined || documentsExamined !== undefined)
    branches.push({ text: examined(keysExamined ?? 0, documentsExamined ?? 0) });
  if (hasSpilled === true) branches.push({ text: "spilled to disk" });
  return { text: `${name}: ${counted(documentsReturned, "document")}`, branches };
}

function examined(keys: number, documents: number): string {
  return `examined ${counted(keys, "key")} and ${counted(documents, "document")}`;
}

function linesOf({ text, branches = [] }: Branch): string[] {
  const below = branches.flatMap((branch, at) => {
    const [first, further] = at === branches.length - 1 ? ["└─ ", "   "] : ["├─ ", "│  "];
    return linesOf(branch).map((line, number) => (number === 0 ? first : further) + line);
  });
  return [text, ...below];
}
