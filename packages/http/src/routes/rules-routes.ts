import { type DocumentValue, decodeDocument, toPlain } from "@kvs/codec/internal";
import type { DocumentRules } from "@kvs/protocol";
import { applyCollectionCondition, tagOfDefinition } from "../definitions.ts";
import { notFound } from "../errors.ts";
import { json } from "../reply.ts";
import { COLLECTION, type Route } from "../route.ts";
import {
  FLAG,
  OBJECT,
  type Schema,
  TEXT,
  VALUE,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";
import { readFilter } from "../literal-operator.ts";
import { removed } from "./catalog-routes.ts";

const RULES: Schema = {
  title: "Rules",
  read: readFilter,
  ...described(
    OBJECT,
    "The rules, with the fields let, read, write, insert, update, delete, fixed and past. See docs/rules.md.",
  ),
};
const ADVICE: Schema = {
  title: "RulesAdvice",
  ...output({
    suggestedIndexes: listOf(output({ collection: TEXT, key: OBJECT })),
    warnings: listOf(TEXT),
  }),
};
const VERDICT: Schema = {
  title: "RuleVerdict",
  ...output({ isAllowed: FLAG }, { reason: described(TEXT, "Names the first clause that fails.") }),
};

export const RULES_ROUTES: readonly Route[] = [
  {
    name: "getRules",
    at: `GET ${COLLECTION}/rules`,
    summary: "Returns the rules of a collection.",
    requests: ["collections"],
    answers: { 200: RULES, 304: undefined },
    hasVersion: true,
    async run(call) {
      const [found] = await call.execute({ type: "collections", name: call.collectionName }, {});
      if (found?.rules === undefined) throw notFound("collection or its rules");
      return {
        ...json(call.data(found.rules)),
        ...tagOfDefinition(toPlain(found.rules as DocumentValue)),
      };
    },
  },
  {
    name: "setRules",
    at: `PUT ${COLLECTION}/rules`,
    summary:
      "Sets the rules that decide which documents each user may read and write, and returns advice on them.",
    requests: ["setRules", "adviseRules"],
    body: RULES,
    answers: { 200: ADVICE },
    hasVersion: true,
    async run(call) {
      await applyCollectionCondition(call, () => call.collection.rules());
      return json(await call.collection.setRules(call.body<DocumentRules>()));
    },
  },
  {
    name: "dropRules",
    at: `DELETE ${COLLECTION}/rules`,
    summary:
      "Removes the rules of a collection, so callers that are subject to rules can no longer access it.",
    requests: ["setRules"],
    answers: { 204: undefined },
    hasVersion: true,
    async run(call) {
      await applyCollectionCondition(call, () => call.collection.rules());
      return removed(call.collection.dropRules(), "collection or its rules");
    },
  },
  {
    name: "adviseRules",
    at: `GET ${COLLECTION}/rules/advice`,
    summary:
      "Lists missing indexes that the rules need, and access that the rules may allow by mistake.",
    requests: ["adviseRules"],
    answers: { 200: ADVICE },
    isAlone: true,
    async run(call) {
      const advice = await call.execute(
        { type: "adviseRules", collection: call.collectionName },
        {},
      );
      return json(decodeDocument(advice!.data));
    },
  },
  {
    name: "explainRules",
    at: `POST ${COLLECTION}/rules/explain`,
    summary:
      "Reports whether a user with these claims may read and write a document, and if not, why.",
    requests: ["explainRules"],
    body: input({ id: VALUE, claims: OBJECT }),
    answers: {
      200: output(
        {
          exists: FLAG,
          read: VERDICT,
          write: VERDICT,
          variables: listOf(output({ name: TEXT, value: VALUE })),
        },
        { insert: VERDICT, update: VERDICT, delete: VERDICT },
      ),
    },
    isAlone: true,
    async run(call) {
      const { id, claims } = call.body<{ id: DocumentValue; claims: object }>();
      const explanation = await call.collection.explainRules(id, claims);
      const variables = explanation.variables.map(({ name, value }) => ({
        name,
        value: call.data(value),
      }));
      return json({ ...explanation, variables });
    },
  },
];
