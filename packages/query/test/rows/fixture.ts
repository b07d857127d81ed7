import { ByteSlabs } from "@kvs/codec";
import { type RowTarget } from "../../src/rows/document-input.ts";

/** For rows as release 0.2.0 writes them, without the lengths of containers. */
export const PLAIN_ROWS: RowTarget = { memory: new ByteSlabs(), rows: { mayRecordLengths: false } };
