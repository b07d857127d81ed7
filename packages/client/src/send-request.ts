import {
  type AnswerTo,
  type DataRequest,
  type InsertRequest,
  REQUEST_FORMATS,
  type RequestFormat,
  type UuidSource,
  givenId,
} from "@kvs/protocol/internal";
import { RemoteBatches } from "./remote-batches.ts";
import { type RequestPath } from "./request-path.ts";

/**
 * Encodes a request into a path, and submits it. The path is usually the dispatcher, whose `begin`
 * and `submit` come next. A request that opens a cursor is sent later, by remote-batches.ts.
 */
export function sendRequest<R extends DataRequest>(
  path: RequestPath,
  request: R,
): AnswerTo<R> | Promise<AnswerTo<R>> {
  const { kind, fields, write, answer } = REQUEST_FORMATS[request.type] as unknown as RequestFormat;
  if (answer.type === "batches") {
    return new RemoteBatches<unknown>(path, request, answer) as unknown as AnswerTo<R>;
  }
  const sent = request.type === "insert" ? withIds(request, path.ids) : request;
  for (;;) {
    try {
      write(path.begin(kind, fields), sent);
      break;
    } catch (error) {
      if (!path.abort(error)) return Promise.reject(error);
    }
  }
  return path.submit<unknown>(kind, answer.read) as Promise<AnswerTo<R>>;
}

/** Generates the missing document ids, if the client does so. A retry then has the same ids. */
function withIds(request: InsertRequest, source: UuidSource | undefined): InsertRequest {
  if (source === undefined) return request;
  const ids = request.documents.map((document) =>
    givenId(document) === undefined ? source.next() : undefined,
  );
  return { ...request, ids };
}
