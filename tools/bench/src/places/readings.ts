/** The readings of weather sensors, as a time series, and the queries on them. */
import { setTimeout as sleep } from "node:timers/promises";
import { createRandom } from "@kvs/env";
import { runCallers } from "../load.ts";
import { type Sample } from "../sample.ts";
import { runUntilAtRest } from "../search/kvs-subject.ts";
import { type RunContext } from "../suite.ts";
import { type Server } from "./servers.ts";

export interface Shape {
  readonly sensors: number;
  /** Between two readings of a sensor. */
  readonly intervalMs: number;
  readonly hours: number;
}

export interface Readings {
  readonly shape: Shape;
  readonly count: number;
  /** How fast they were inserted. */
  readonly inserted: Sample;
  readonly totals: Totals;
}

/** What the answers of every server are compared with. Each list has an entry for each hour, and in it for each sensor. */
interface Totals {
  readonly hundredths: Float64Array;
  readonly highestHumidity: Uint8Array;
}

const START_MS = Date.UTC(2025, 0, 1);
const HOUR_MS = 3_600_000;
/** A reading comes up to so long after it is due. */
const JITTER_MS = 50;
const BATCH_POINTS = 1000;
const WRITERS = 4;
/** KVS merges the last small buckets once no point has come for five seconds. */
const SETTLE_MS = 7000;

/** Makes the series, and inserts all readings in the order of their times. */
export async function insertReadings<Subject extends Server>(
  server: Subject,
  shape: Shape,
  context: RunContext,
): Promise<Subject & Readings> {
  const count = shape.sensors * shape.hours * (HOUR_MS / shape.intervalMs);
  const totals = {
    hundredths: new Float64Array(shape.hours * shape.sensors),
    highestHumidity: new Uint8Array(shape.hours * shape.sensors),
  };
  const batches = batchesOfReadings(shape, count, totals);
  const write = async (): Promise<void> => {
    for (const batch of batches) await server.insertMany(batch);
  };
  await server.createSeries({ timeField: "at", metaField: "sensor" });
  const inserted = await runUntilAtRest(server, context, count, () =>
    Promise.all(Array.from({ length: WRITERS }, write)),
  );
  if (!context.isQuick) await sleep(SETTLE_MS);
  return { ...server, shape, count, inserted, totals };
}

/** Temperature and humidity are random walks. The points have no `_id`, so each side makes its usual one. */
function* batchesOfReadings(
  shape: Shape,
  count: number,
  totals: Totals,
): Generator<Record<string, unknown>[]> {
  const random = createRandom(1);
  const sensors = Array.from({ length: shape.sensors }, (_, number) => ({
    sensor: sensorOf(number),
    hundredths: 1000 + random.below(2000),
    humidity: 30 + random.below(40),
  }));
  for (let first = 0; first < count; first += BATCH_POINTS) {
    yield Array.from({ length: Math.min(BATCH_POINTS, count - first) }, (_, offset) => {
      const round = Math.floor((first + offset) / shape.sensors);
      const state = sensors[(first + offset) % shape.sensors]!;
      const hour = Math.floor((round * shape.intervalMs) / HOUR_MS);
      const entry = hour * shape.sensors + state.sensor.id;
      state.hundredths += random.below(21) - 10;
      state.humidity = Math.min(100, Math.max(0, state.humidity + random.below(3) - 1));
      totals.hundredths[entry]! += state.hundredths;
      totals.highestHumidity[entry] = Math.max(totals.highestHumidity[entry]!, state.humidity);
      return {
        at: new Date(START_MS + round * shape.intervalMs + random.below(JITTER_MS)),
        sensor: state.sensor,
        celsius: state.hundredths / 100,
        humidity: state.humidity,
      };
    });
  }
}

/** MongoDB sorts the names of a meta value, so a filter finds it only with its names in that order. */
function sensorOf(number: number): { id: number; site: string } {
  return { id: number, site: `site-${number % 10}` };
}

/** Groups the readings of one hour by minute: of all sensors, or of one. Each query takes another hour. */
export function queryWindows(
  of: "all" | "one",
  queries: number,
): (subject: Server & Readings, context: RunContext) => Promise<Sample> {
  return (subject, context) => {
    const { sensors, hours } = subject.shape;
    const random = createRandom(2);
    const query = async (): Promise<void> => {
      const hour = random.below(hours);
      const sensor = of === "all" ? 0 : random.below(sensors);
      const fromMs = START_MS + hour * HOUR_MS;
      const at = { $gte: new Date(fromMs), $lt: new Date(fromMs + HOUR_MS) };
      const $match = of === "all" ? { at } : { at, sensor: sensorOf(sensor) };
      const minutes = await subject.aggregate([{ $match }, BY_MINUTE]);
      const first = hour * sensors + sensor;
      checkMinutes(minutes, subject, first, first + (of === "all" ? sensors : 1));
    };
    return runCallers(1, context.operations(queries), query, subject.pid);
  };
}

/** Throws unless the groups of an hour add up to the entries of `Totals` in [from, to). */
function checkMinutes(
  minutes: readonly Record<string, unknown>[],
  { shape, totals }: Readings,
  from: number,
  to: number,
): void {
  const found = [
    minutes.length,
    minutes.reduce((sum, { count }) => sum + Number(count), 0),
    Math.round(
      minutes.reduce((sum, { count, mean }) => sum + 100 * Number(count) * Number(mean), 0),
    ),
    Math.max(...minutes.map(({ highest }) => Number(highest))),
  ].join();
  const expected = [
    60,
    (to - from) * (HOUR_MS / shape.intervalMs),
    totals.hundredths.subarray(from, to).reduce((sum, each) => sum + each),
    Math.max(...totals.highestHumidity.subarray(from, to)),
  ].join();
  if (found !== expected)
    throw new Error(
      `the minutes, points, sum and maximum of an hour are ${found}, not ${expected}`,
    );
}

const BY_MINUTE = {
  $group: {
    _id: { $dateTrunc: { date: "$at", unit: "minute" } },
    count: { $sum: 1 },
    mean: { $avg: "$celsius" },
    highest: { $max: "$humidity" },
  },
};

/** Finds the ten latest readings of a sensor. */
export function queryLatest(subject: Server & Readings, context: RunContext): Promise<Sample> {
  const { sensors, intervalMs, hours } = subject.shape;
  const lastMs = START_MS + hours * HOUR_MS - intervalMs;
  const isLatest = ({ at }: Record<string, unknown>, place: number): boolean =>
    Math.floor((Number(at) - lastMs) / intervalMs) + place === 0;
  const query = async (number: number): Promise<void> => {
    const sensor = sensorOf(number % sensors);
    const found = await subject.find({ sensor }, { at: -1 }, 10);
    if (found.length !== 10 || !found.every(isLatest))
      throw new Error(`these are not the ten latest readings: ${JSON.stringify(found)}`);
  };
  return runCallers(1, context.operations(200), query, subject.pid);
}
