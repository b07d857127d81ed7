/** What is known after a run. Each list has the numbers of orders, and each order was written in one transaction with its job. */
export interface JobFacts {
  /** Those whose commit was acknowledged. */
  readonly committed: readonly number[];
  /** Those whose commit had an unknown outcome. They count as committed if the order is stored. */
  readonly unknown: readonly number[];
  readonly stored: readonly number[];
  /** One entry for each start of a handler. */
  readonly started: readonly number[];
  /** One entry for each result. */
  readonly results: readonly number[];
}

/** Checks that every committed job has exactly one result, and that no other job ran. @returns What is wrong. */
export function judgeJobs(facts: JobFacts): string[] {
  const [stored, started] = [new Set(facts.stored), new Set(facts.started)];
  const committed = [...facts.committed, ...facts.unknown.filter((order) => stored.has(order))];
  const due = new Set(committed);
  const results = Map.groupBy(facts.results, (order) => order);
  const wrong = {
    "committed orders that are lost": committed.filter((order) => !stored.has(order)),
    "rolled-back orders that are stored": facts.stored.filter((order) => !due.has(order)),
    "rolled-back jobs that ran": [...started].filter((order) => !due.has(order)),
    "jobs without a result": committed.filter((order) => !results.has(order)),
    "jobs with several results": committed.filter((order) => (results.get(order)?.length ?? 0) > 1),
    "results without a recorded start": facts.results.filter((order) => !started.has(order)),
  };
  return Object.entries(wrong)
    .filter(([, orders]) => orders.length > 0)
    .map(([what, orders]) => `${what}: ${orders.length}, such as ${orders[0]}`);
}
