const SOURCES = "packages/query/src";

function noticedIn(name: string): Record<string, string> {
  return { "tools/simulator/test/model.slow.test.ts": name };
}

/** Deliberate bugs at the boundaries between features, which the model has to notice. */
export const mutants = [
  {
    id: "model.tail-misses-one",
    breaks: "a tailable cursor goes on although the next document was evicted",
    file: `${SOURCES}/execution/tail.ts`,
    find: "evicted > from.after",
    replace: "evicted > from.after + 1",
    tests: noticedIn("capped collections"),
  },
  {
    id: "model.bucket-at-bound",
    breaks: "a bucket whose latest point lies at the start of a range of time is skipped",
    file: `${SOURCES}/indexes/series/series-reader.ts`,
    find: "latestMs >= filter.fromMs &&",
    replace: "latestMs > filter.fromMs &&",
    tests: noticedIn("time series"),
  },
  {
    id: "model.groups-of-other-series",
    breaks: "points are added to the group that another series has for their step of time",
    file: `${SOURCES}/execution/aggregate/column-groups.ts`,
    find: "if (constants.size > 0) this.#known.clear();",
    replace: "",
    tests: noticedIn("time series"),
  },
  {
    id: "model.cutoff-drops-ties",
    breaks: "a query for the latest points skips a bucket whose points tie with its last",
    file: `${SOURCES}/indexes/series/series-reader.ts`,
    find: "this.#sign * times[index]! <= this.#last",
    replace: "this.#sign * times[index]! < this.#last",
    tests: noticedIn("time series"),
  },
  {
    id: "model.near-skips-ring",
    breaks: "a search with a least distance skips the cells that reach across it",
    file: `${SOURCES}/indexes/geo/near-reader.ts`,
    find: "cell.furthest * scale >= nearness.minDistance",
    replace: "nearest >= nearness.minDistance",
    tests: noticedIn("places"),
  },
  {
    id: "model.facet-boundary",
    breaks: "a value at the boundary of a facet is counted in the range below",
    file: `${SOURCES}/indexes/search/facets.ts`,
    find: "compareBytes(keys[middle]!, key) <= 0",
    replace: "compareBytes(keys[middle]!, key) < 0",
    tests: noticedIn("searches by words and vectors"),
  },
  {
    id: "model.live-without-boundary",
    breaks: "a live query that holds as many documents as it may believes that it holds all",
    file: `${SOURCES}/engine/live/live-result.ts`,
    find: "if (held.length === this.#capacity) this.#boundary = held.at(-1);",
    replace: "",
    tests: noticedIn("live queries"),
  },
];
