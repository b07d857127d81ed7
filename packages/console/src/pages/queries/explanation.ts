/** The answers of `explain` as a tree of steps, and in plain words. docs/plans.md describes their members. */
import {
  type StageExplanation,
  type PlanDescription,
  type Explanation,
  type PipelineExplanation,
  type IndexRead,
  describeBounds,
  describeSearch,
} from "@kvs/protocol/internal";
import { formatCount } from "../../ui/format.ts";
import { printName } from "../../values/print-value.ts";

export type IndexKey = Readonly<Record<string, number | string>>;

/** A step takes the output of its inputs. */
export interface Step {
  readonly title: string;
  readonly detail: string;
  readonly figure?: string;
  /** Whether a finding blames it. */
  readonly isCostly?: boolean;
  readonly inputs: readonly Step[];
}

/** As in the server's advice: a query that examines fewer times what it returns wastes little. */
const WASTE_FACTOR = 4;
/** Fewer documents cost too little to be worth a warning. */
const FEW = 100;

/** Passing a key of an index costs about a tenth of fetching a document. */
const KEYS_PER_DOCUMENT = 10;

const METHODS = {
  index: "Looks up each value in an index.",
  hash: "Reads the other collection once, into a hash table.",
  scan: "Reads the other collection for each document.",
  count: "The query counted the documents without reading them.",
} as const;

/** The query, unless it only repeats the figures of a search, for which its advice does not hold. */
function queryOf({ query, stages }: PipelineExplanation): Explanation | undefined {
  return stages[0]?.search === undefined ? query : undefined;
}

/** The last step, with all those that lead to it. */
export function treeOf(explanation: PipelineExplanation): Step | undefined {
  const [query, { stages }] = [queryOf(explanation), explanation];
  let step = query && stepsOfQuery(query);
  for (const stage of stages) {
    const { name, method, documentsReturned, documentsExamined, hasSpilled } = stage;
    const details = [
      method && METHODS[method],
      stage.search && `Searches the index ${describeSearch(stage.search)}.`,
      documentsExamined !== undefined && `Examined ${counted(documentsExamined, "document")}.`,
      hasSpilled && "The groups did not fit in memory, so they were sorted instead.",
    ];
    step = {
      title: name,
      detail: details.filter(Boolean).join(" "),
      figure: `${formatCount(documentsReturned)} returned`,
      isCostly: findingOfStage(stage) !== undefined,
      inputs: step ? [step] : [],
    };
  }
  return step;
}

function stepsOfQuery(query: Explanation): Step {
  const { plan, documentsReturned } = query;
  let step = readingOf(query);
  if (plan.filtersDocuments)
    step = { title: "Filter", detail: "Tests each document against the filter.", inputs: [step] };
  if (plan.sortsDocuments) {
    const detail = "Sorts the matches, because no index provides the sort order.";
    step = { title: "Sort", detail, isCostly: sortsMany(query), inputs: [step] };
  }
  const figure = `${formatCount(documentsReturned)} returned`;
  return { title: "Result of the query", detail: "", figure, inputs: [step] };
}

function readingOf(query: Explanation): Step {
  const { plan, keysExamined, documentsExamined } = query;
  const figure = `${counted(documentsExamined, "document")} examined`;
  const isCostly = isWasteful(query);
  if (plan.type === "scan") {
    const detail = "Reads the documents sequentially, without an index.";
    return { title: "Collection scan", detail, figure, isCostly, inputs: [] };
  }
  if (plan.type === "id")
    return {
      title: "Look-up by _id",
      detail: boundsOf(plan.reads[0]),
      figure,
      isCostly,
      inputs: [],
    };
  const scans = plan.reads.map((read) => ({
    title: `Index scan ${read.index}`,
    detail: boundsOf(read),
    inputs: [],
  }));
  const joined = {
    title: plan.type === "union" ? "Union" : "Intersection",
    detail: `Keeps the documents found by ${plan.type === "union" ? "any" : "all"} of these scans.`,
    inputs: scans,
  };
  const keys = {
    ...(plan.type === "index" ? scans[0]! : joined),
    figure: `${counted(keysExamined, "key")} examined`,
    isCostly,
  };
  if (plan.isCovered && documentsExamined === 0) return keys;
  return {
    title: "Fetch",
    detail: "Reads the document for each index key.",
    figure,
    inputs: [keys],
  };
}

function boundsOf(read: IndexRead | undefined): string {
  if (read === undefined) return "";
  return describeBounds(read) + (read.isReverse ? ", backwards" : "");
}

/** Why it is slow, one cause after the other. The list is empty if it wastes nothing. */
export function findingsOf(explanation: PipelineExplanation): string[] {
  const [query, { stages }] = [queryOf(explanation), explanation];
  const findings = [
    query && isWasteful(query) ? wasteOf(query) : undefined,
    query && sortsMany(query)
      ? "No index provides the sort order, so all matches are sorted before the first one is returned."
      : undefined,
    ...stages.map(findingOfStage),
  ];
  return findings.filter((finding) => finding !== undefined);
}

function wasteOf(query: Explanation): string {
  const { plan, documentsReturned } = query;
  const returned = `to return ${formatCount(documentsReturned)}`;
  if (plan.type === "scan")
    return `No index is used, so the query reads ${counted(examinedBy(query), "document")} ${returned}.`;
  const names = [...new Set(plan.reads.map(({ index }) => index))].join(" and ");
  return (
    `The index ${names} is not selective enough: ` +
    `the query examines ${formatCount(examinedBy(query))} entries ${returned}.`
  );
}

function findingOfStage({
  name,
  method,
  documentsExamined = 0,
  hasSpilled,
}: StageExplanation): string | undefined {
  if (method === "scan" && documentsExamined >= FEW)
    return (
      `${name} reads the other collection for each document, ${counted(documentsExamined, "document")} in total. ` +
      `An index on that collection's join field would avoid this.`
    );
  return hasSpilled && `${name} has more groups than fit in memory, and sorts them on disk.`;
}

/** What a query without findings has done. */
export function verdictOf(explanation: PipelineExplanation): string {
  const query = queryOf(explanation);
  if (query === undefined) return "No stage does unnecessary work.";
  if (query.plan.type !== "scan")
    return "The query uses an index, and reads few unnecessary documents.";
  return examinedBy(query) < FEW
    ? "The query uses no index, but reads only a few documents."
    : "The query returns a large share of the documents that it reads, so an index would not help much.";
}

export function summaryOfPlan({ type, reads, sortsDocuments }: PlanDescription): string {
  const names = [...new Set(reads.map(({ index }) => index))].join(", ");
  const kind = {
    scan: "Collection scan",
    id: "Look-up by",
    index: "Index scan",
    union: "Union of",
    intersection: "Intersection of",
  }[type];
  return `${kind} ${names}`.trim() + (sortsDocuments ? ", then a sort" : "");
}

export function keyText(key: IndexKey): string {
  return `{${Object.entries(key)
    .map(([path, order]) => `${printName(path)}: ${JSON.stringify(order)}`)
    .join(", ")}}`;
}

function isWasteful(query: Explanation): boolean {
  const { keysExamined, documentsExamined, documentsReturned } = query;
  const cost = Math.max(documentsExamined, keysExamined / KEYS_PER_DOCUMENT);
  return cost >= FEW && cost > WASTE_FACTOR * documentsReturned;
}

function sortsMany(query: Explanation): boolean {
  return query.plan.sortsDocuments && examinedBy(query) >= FEW;
}

function examinedBy({ keysExamined, documentsExamined }: Explanation): number {
  return Math.max(keysExamined, documentsExamined);
}

export function counted(count: number, noun: string): string {
  return `${formatCount(count)} ${noun}${count === 1 ? "" : "s"}`;
}
