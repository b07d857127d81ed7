/** What `expectError` of the unified test format asks of an error. */
import {
  type Document,
  MongoBulkWriteError,
  MongoClientBulkWriteError,
  MongoError,
  MongoServerError,
} from "mongodb";
import { type Place, demand, match } from "./match.ts";

/** @throws {Mismatch} unless the error is the driver's, and as expected. */
export function expectError(expected: Document, error: unknown, place: Place): void {
  if (!(error instanceof MongoError)) throw error;
  const inner = innerError(error);
  const facts: Document = {
    isError: true,
    isClientError: !(inner instanceof MongoServerError),
    errorCode: inner.code,
    errorCodeName: (inner as MongoServerError).codeName,
    errorResponse: (inner as MongoServerError).errorResponse,
    expectResult: resultIn(error),
    writeErrors: (error as MongoClientBulkWriteError).writeErrors,
    writeConcernErrors: (error as MongoClientBulkWriteError).writeConcernErrors,
  };
  const labels = [...error.errorLabels, ...inner.errorLabels];
  for (const [name, wanted] of Object.entries(expected)) {
    const path = `${place.path}: ${name} of "${inner.message.slice(0, 120)}"`;
    if (name === "errorContains") {
      const isContained = inner.message.toLowerCase().includes((wanted as string).toLowerCase());
      demand(isContained, path, wanted, "none");
    } else if (name === "errorLabelsContain" || name === "errorLabelsOmit") {
      const isWanted = name === "errorLabelsContain";
      const holds = (wanted as string[]).every((label) => labels.includes(label) === isWanted);
      demand(holds, path, wanted, labels);
    } else if (name === "writeErrors") {
      const found = facts[name] as Map<number, unknown> | undefined;
      match(Object.keys(wanted as Document).map(Number), found && [...found.keys()], place);
      match(Object.values(wanted as Document), [...found!.values()], { ...place, path });
    } else if (name in facts) match(wanted, facts[name], { ...place, path });
    else throw new Error(`the runner lacks expectError.${name}`);
  }
}

/** The error of a list of writes wraps the one that has ended it. */
function innerError(error: MongoError): MongoError {
  const inner = error instanceof MongoBulkWriteError ? error.errorResponse : error.cause;
  const isOfList =
    error instanceof MongoBulkWriteError || error instanceof MongoClientBulkWriteError;
  return isOfList && inner instanceof MongoError ? inner : error;
}

function resultIn(error: MongoError): unknown {
  if (error instanceof MongoClientBulkWriteError) return error.partialResult;
  return error instanceof MongoBulkWriteError ? error.result : undefined;
}
