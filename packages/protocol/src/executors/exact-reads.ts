import { type DocumentObject, decodeExact, decodeExactInto } from "@kvs/codec/internal";
import { FOUND_LIMITS, type FoundDocument } from "../data/encoded.ts";
import { type Batches, type Executor, OpenBatches } from "./executor.ts";
import { type AnswerTo, REQUEST_FORMATS } from "../requests/requests.ts";
import { DOCUMENT, DOCUMENTS } from "../requests/answer-formats.ts";

/** Passes requests on, and decodes the documents that they find to exact values: see `DocumentReadOptions.exact`. */
export function exactReads(inner: Executor): Executor {
  return {
    execute(request, context) {
      type Answer = AnswerTo<typeof request>;
      const answer = inner.execute(request, { ...context, decodes: false });
      const format: object = REQUEST_FORMATS[request.type].answer;
      if (format === DOCUMENT) {
        const found = Promise.resolve(answer as FoundDocument | undefined);
        return found.then((document) => (document && exact(document)) as Answer);
      }
      if (format !== DOCUMENTS) return answer;
      return exactBatches(new OpenBatches(answer as Batches<FoundDocument>)) as Answer;
    },
  };
}

function exactBatches(batches: OpenBatches<FoundDocument>): Batches<FoundDocument> {
  return {
    async next(itemsMax, bytesMax) {
      const { items, isEnd, loginEnd } = await batches.next(itemsMax, bytesMax);
      return { items: items.map(exact), isEnd, loginEnd };
    },
    close: () => batches.close(),
    get isRepeatable() {
      return batches.isRepeatable;
    },
  };
}

/** The document, with its exact value as `whole`. */
export function exact({ id, data }: FoundDocument): FoundDocument {
  const whole =
    id === undefined ? decodeExact(data, FOUND_LIMITS) : decodeExactInto(data, { _id: id });
  return { data, whole: whole as DocumentObject };
}
