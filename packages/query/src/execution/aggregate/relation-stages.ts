/**
 * The internal stages behind the option `with` of `find`. The client sends one stage, which has the
 * query and a `$lookup` for each relation:
 *
 *     { $_findWithRelations: { ...query, isPage, pipeline: [
 *       { $lookup: { from, localField, foreignField, as, pipeline: [
 *         $match, $sort, $skip, $limit, ...nested $lookups, $_projectRelated ] } } ] } }
 *
 * 1. The query runs as in the requests `find` and `page`, so all three share their page tokens.
 * 2. A projection applies after the joins, which may need a field that it removes. It keeps the
 *    related documents.
 * 3. These joins differ from others in two ways: a null or missing key matches nothing, and each
 *    joined collection is read with its own collation.
 */
import { type DocumentObject, memberOf } from "@kvs/codec/internal";
import { andThen } from "@kvs/env/internal";
import { FIND_STAGE, PROJECT_RELATED_STAGE, readQueryDocument } from "@kvs/protocol/internal";
import { type Projection, parseProjection } from "../../language/projection/parse-projection.ts";
import { projectStored } from "../../language/projection/project-in-turns.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { QueryExecution } from "../query-execution.ts";
import { EncodedPath } from "./encoded-parts.ts";
import {
  type Stage,
  type StageCall,
  type Stages,
  type Stream,
  expressionOptions,
  givenStages,
  mapped,
} from "./stage.ts";

export const RELATION_STAGES: Stages = {
  [FIND_STAGE]: findWithRelations,
  [PROJECT_RELATED_STAGE]: projectRelated,
};

async function findWithRelations(call: StageCall): Promise<Stage> {
  const { run, within } = call;
  const given = call.operand as DocumentObject;
  if (within.parents.length > 0 || Object.getPrototypeOf(given ?? 0) !== Object.prototype)
    throw call.malformed('this stage is internal; use the option "with" of find', 40_324);
  const query = readQueryDocument(given);
  const isPage = given["isPage"] === true;
  const { collection } = within.source!;
  const source = {
    ...run.source(collection),
    collation: () => run.firstCollation,
    slowQueries: undefined, // the whole pipeline is listed
  };
  const inner = { ...call.inner(), joinsRelations: true } as const;
  const joins = await inner.compile(givenStages(given["pipeline"], "with"), inner);
  const execution = run.counting(new QueryExecution(query, source), false);
  call.execution = execution;
  if (isPage) execution.preparePage();
  let next: string | undefined;

  /** The limit of a page's plan counts one more document, which shows that another page follows. */
  async function* page(): Stream {
    let count = 0;
    let last: StoredDocument | undefined;
    for await (const documents of execution.found()) {
      const kept = documents.slice(0, execution.plan.limit - 1 - count);
      count += kept.length;
      last = kept.at(-1) ?? last;
      if (kept.length < documents.length) next = await execution.tokenAfter(last!);
      if (kept.length > 0) yield kept;
    }
  }

  return async function* () {
    const joined = joins.stage(isPage ? page() : execution.found());
    const { projection } = execution.plan;
    yield* projection === undefined ? joined : projecting(call, projection, joins.calls)(joined);
    if (isPage) yield [await run.encode({ next }, call.at)];
  };
}

function projectRelated(call: StageCall): Stage {
  const { within, operand, earlier } = call;
  const projection = parseProjection(operand, {
    ...expressionOptions(within),
    scope: within.scope,
  });
  return projecting(call, projection, earlier);
}

/** Rule 2. @param earlier The stages before the projection, among which are the joins. */
function projecting(
  { run, at }: StageCall,
  projection: Projection,
  earlier: readonly StageCall[],
): Stage {
  const fields = earlier
    .filter(({ name }) => name === "$lookup")
    .map(({ operand }) => new EncodedPath([memberOf(operand as DocumentObject, "as") as string]));
  const withRelated = (projected: Uint8Array, joined: StoredDocument): Uint8Array =>
    fields.reduce((data, field) => {
      const related = field.valueIn(joined.data);
      return related === undefined ? data : field.setterFor(data)(related);
    }, projected);
  return (input) =>
    mapped(input, run, (joined) =>
      andThen(projectStored(projection, joined, run), (projected) =>
        run.checked(withRelated(projected, joined), at),
      ),
    );
}
