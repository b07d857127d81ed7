import { expect, test } from "vitest";
import {
  changedSeriesOptions,
  storedSeriesOptions,
} from "../../../src/indexes/series/series-options.ts";

const SECONDS = { granularity: "seconds", bucketMaxSpanSeconds: 3600 } as const;
const MINUTES = { granularity: "minutes", bucketMaxSpanSeconds: 86_400 } as const;
const YEAR = 31_536_000;
const custom = (span: unknown, rounding = span) => ({
  bucketMaxSpanSeconds: span,
  bucketRoundingSeconds: rounding,
});
const series = (members: object = {}, others: object = {}): object => ({
  timeseries: { timeField: "at", ...members },
  ...others,
});
const refusal = (mongoCode: number, text: string): unknown =>
  expect.objectContaining({
    code: "BAD_OPTION",
    details: { mongoCode },
    message: expect.stringContaining(text),
  });

test.each<[object, object]>([
  [{}, {}],
  [series(), series(SECONDS)],
  [series(SECONDS), series(SECONDS)],
  [series({ metaField: "m", granularity: "minutes" }), series({ metaField: "m", ...MINUTES })],
  [series(custom(1)), series(custom(1))],
  [series(custom(BigInt(YEAR))), series(custom(YEAR))],
  [series({}, { capped: false, validator: {} }), series(SECONDS)],
  ...[0, 1.9, Number.MAX_SAFE_INTEGER].map((seconds): [object, object] => [
    series({}, { expireAfterSeconds: seconds }),
    series(SECONDS, { expireAfterSeconds: Math.floor(seconds) }),
  ]),
])("the options %o are stored in MongoDB's form", (given, stored) => {
  expect(storedSeriesOptions(given)).toStrictEqual(stored);
});

test.each<[object, number, string]>([
  [series({ timeField: "" }), 72, '"timeField" must be the name of a top-level field'],
  [series({ timeField: "$at" }), 2, '"timeField" must be the name of a top-level field'],
  [series({ metaField: "a.b" }), 72, '"metaField" must be the name of a top-level field'],
  [series({ metaField: 1 }), 14, '"metaField" must be a field name'],
  [series({ metaField: "_id" }), 72, '"metaField" must not be _id'],
  [series({ span: 1 }), 40_415, 'unknown option "span" in "timeseries"; expected one of timeField'],
  [series(custom(0)), 2, `"bucketMaxSpanSeconds" must be an integer from 1 to ${YEAR}`],
  [series(custom(5, YEAR + 1)), 2, '"bucketRoundingSeconds" must be an integer'],
  [series(custom(1.5)), 2, "must be an integer"],
  ...["5", true, null].map((span): [object, number, string] => [
    series(custom(span)),
    14,
    "must be an integer",
  ]),
  [series(custom(5, 6)), 72, "specify either"],
  [series({ bucketRoundingSeconds: 3600 }), 72, "specify either"],
  [series({ ...custom(3600), granularity: "seconds" }), 72, "specify either"],
  [series({ ...SECONDS, granularity: "minutes" }), 72, "specify either"],
  ...["5", null, 2 ** 53].map((expireAfterSeconds): [object, number, string] => [
    series({}, { expireAfterSeconds }),
    72,
    '"expireAfterSeconds" must be a non-negative number',
  ]),
  [series({}, { validator: { n: 1 } }), 72, 'does not support the option "validator"'],
  [series({}, { viewOn: "other" }), 72, 'does not support the option "viewOn"'],
  [series({}, { clusteredName: "id" }), 72, 'does not support the option "clusteredIndex"'],
  [series({}, { insertionOrder: true }), 72, 'does not support the option "insertionOrder"'],
])("the options %j are refused with MongoDB's code %i", (given, mongoCode, text) => {
  expect(() => storedSeriesOptions(given)).toThrow(refusal(mongoCode, text));
});

const EXPIRING = series({ metaField: "m", ...MINUTES }, { expireAfterSeconds: 5 });

test.each<[object, object, number | undefined]>([
  [{}, MINUTES, 5],
  [{ expireAfterSeconds: 9 }, MINUTES, 9],
  [{ expireAfterSeconds: "off" }, MINUTES, undefined],
  [{ timeseries: { granularity: "minutes" } }, MINUTES, 5],
  [{ timeseries: custom(86_401) }, custom(86_401), 5],
])("the change %j keeps the other options of a time series", (change, span, expireAfterSeconds) => {
  expect(changedSeriesOptions(EXPIRING, change)).toEqual(
    series({ metaField: "m", ...span }, { expireAfterSeconds }),
  );
});

test.each<[object, object | undefined, number, string]>([
  [{ timeseries: custom(86_399) }, EXPIRING, 72, "can only be changed to a coarser one"],
  [{ timeseries: { timeField: "on" } }, EXPIRING, 40_415, 'unknown option "timeField"'],
  [{ timeseries: MINUTES }, undefined, 72, "cannot be converted to a time series"],
  [{ expireAfterSeconds: 5 }, {}, 72, "the collection is not a time series"],
])("the change %j is refused", (change, own, mongoCode, text) => {
  expect(() => changedSeriesOptions(own, change)).toThrow(refusal(mongoCode, text));
});

test("other changes of an ordinary collection give it no options of a time series", () => {
  expect(changedSeriesOptions(undefined, {})).toStrictEqual({});
});
