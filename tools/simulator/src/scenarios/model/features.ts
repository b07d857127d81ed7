import type { Feature } from "./feature.ts";
import { analyzers } from "./features/analyzers.ts";
import { capped } from "./features/capped.ts";
import { catalog } from "./features/catalog.ts";
import { documents } from "./features/documents.ts";
import { expiry, expiryOfPoints } from "./features/expiry.ts";
import { feeds } from "./features/feeds.ts";
import { fusions } from "./features/fusions.ts";
import { gaps } from "./features/gaps.ts";
import { geo } from "./features/geo.ts";
import { keys } from "./features/keys.ts";
import { leases } from "./features/leases.ts";
import { live } from "./features/live.ts";
import { migrations } from "./features/migrations.ts";
import { mixedValues } from "./features/mixed-values.ts";
import { paging } from "./features/paging.ts";
import { past } from "./features/past.ts";
import { pipelines } from "./features/pipelines.ts";
import { queues } from "./features/queues.ts";
import { newCollections, rollbacks } from "./features/rollbacks.ts";
import { search } from "./features/search.ts";
import { series } from "./features/series.ts";
import { text } from "./features/text.ts";
import { transactions } from "./features/transactions.ts";
import { uniqueKeys } from "./features/unique-keys.ts";
import { vectors } from "./features/vectors.ts";
import { views } from "./features/views.ts";
import { wildcard } from "./features/wildcard.ts";

/** What every subject has. */
export const CORE_FEATURES: readonly Feature[] = [
  documents,
  pipelines,
  transactions,
  rollbacks,
  gaps,
];

/** What a subject may have. A new feature is a file in `features` and a line here. */
export const FEATURES: readonly Feature[] = [
  analyzers,
  capped,
  catalog,
  expiry,
  expiryOfPoints,
  feeds,
  geo,
  keys,
  leases,
  live,
  migrations,
  mixedValues,
  newCollections,
  paging,
  past,
  queues,
  search,
  series,
  text,
  uniqueKeys,
  vectors,
  views,
  // These require others.
  fusions,
  wildcard,
];
