import { type Cities, insertCities, queryNearest } from "../places/cities.ts";
import {
  type Readings,
  type Shape,
  insertReadings,
  queryLatest,
  queryWindows,
} from "../places/readings.ts";
import {
  type MeasuredServer,
  type Server,
  startKvs,
  startMongodb,
  startSmallKvs,
} from "../places/servers.ts";
import { memoryOf } from "../process-memory.ts";
import { type Sample } from "../sample.ts";
import { type Make, contenderOn, once } from "../search/built-once.ts";
import { type Measure, type RunContext, type Suite } from "../suite.ts";

type Start<T> = (context: RunContext) => Promise<T | string>;
type Take<T> = (subject: T, context: RunContext) => Promise<Sample> | Sample;

/** 3,456,000 points. */
const FOUR_DAYS: Shape = { sensors: 100, intervalMs: 10_000, hours: 96 };
/** 100,008,000 points. */
const HUNDRED_MILLION: Shape = { ...FOUR_DAYS, hours: 2778 };
const YEAR: Shape = { sensors: 10, intervalMs: 60_000, hours: 8760 };

const native: Start<MeasuredServer> = (context) => startKvs("native", context);
const driver: Start<MeasuredServer> = (context) => startKvs("driver", context);

const cities = {
  native: withCities(native),
  driver: withCities(driver),
  mongodb: withCities(startMongodb),
};
const series = {
  native: withReadings(native, FOUR_DAYS),
  driver: withReadings(driver, FOUR_DAYS),
  mongodb: withReadings(startMongodb, FOUR_DAYS),
};
const small = withReadings(startSmallKvs, HUNDRED_MILLION);
const year = withReadings(native, YEAR);
const day = withReadings(native, { ...YEAR, hours: 24 }, false);

const windows = queryWindows("all", 20);
const ONCE = { samples: 1 } as const;

/** Each server is filled once in a run. That is the only sample of its row of inserts, and the other rows query the result. */
export const placesSuite: Suite = {
  name: "places",
  description: "the nearest places, and time series, a server beside MongoDB",
  prefixes: ["geo", "series"],
  measures: [
    ...compared("geo.near", { unit: "1/s" }, cities, queryNearest),
    ...compared("series.insert", { unit: "docs/s", ...ONCE }, series, inserted),
    ...compared("series.window", { unit: "1/s" }, series, windows),
    ...compared("series.window-one", { unit: "1/s" }, series, queryWindows("one", 200)),
    ...compared("series.latest", { unit: "1/s" }, series, queryLatest),
    // Last of its servers, because it stops them.
    ...compared("series.bytes", { unit: "B", better: "less", ...ONCE }, series, bytesPerPoint),
    {
      id: "series.hour-of-year",
      unit: "1/s",
      ...contenderOn(year, queryWindows("all", 500)),
      peers: [{ name: "day", ...contenderOn(day, queryWindows("all", 500)) }],
    },
    { id: "series.small-server.insert", unit: "docs/s", ...ONCE, ...contenderOn(small, inserted) },
    { id: "series.small-server.window", unit: "1/s", ...contenderOn(small, windows) },
    {
      id: "series.small-server.rss-mb",
      unit: "MB",
      better: "less",
      ...ONCE,
      ...contenderOn(small, peakMemory),
    },
  ],
};

/** A row for the client of KVS, and one for MongoDB's driver on KVS. Both have MongoDB as their peer. */
function compared<T extends Server>(
  id: string,
  kind: Pick<Measure, "unit" | "better" | "samples">,
  make: Readonly<Record<"native" | "driver" | "mongodb", Make<T>>>,
  take: Take<T>,
): Measure[] {
  const peers = [{ name: "mongodb", ...contenderOn(make.mongodb, take) }];
  return [
    { id, ...kind, ...contenderOn(make.native, take), peers },
    { id: id.replace(".", ".driver-"), ...kind, ...contenderOn(make.driver, take), peers },
  ];
}

function withReadings<T extends Server>(
  start: Start<T>,
  shape: Shape,
  isScaled = true,
): Make<T & Readings> {
  return once(async (context) => {
    const server = await start(context);
    const hours = Math.ceil(shape.hours * (isScaled ? context.scale : 1));
    const sized = context.isQuick ? { ...shape, sensors: 3, hours: 2 } : { ...shape, hours };
    return typeof server === "string" ? server : insertReadings(server, sized, context);
  });
}

function inserted(subject: Readings): Sample {
  return subject.inserted;
}

async function bytesPerPoint(subject: MeasuredServer & Readings): Promise<Sample> {
  return { value: (await subject.finalBytes()) / subject.count };
}

/** After a query has also read every point. */
async function peakMemory(subject: Server & Readings): Promise<Sample> {
  const $group = { _id: "$sensor.site", count: { $sum: 1 }, mean: { $avg: "$celsius" } };
  const sites = await subject.aggregate([{ $group }]);
  const found = sites.reduce((sum, { count }) => sum + Number(count), 0);
  if (found !== subject.count) throw new Error(`${found} of ${subject.count} points were found`);
  return { value: memoryOf(subject.pid).peakMb };
}

function withCities(start: Start<Server>): Make<Cities> {
  return once(async (context) => {
    const server = await start(context);
    return typeof server === "string" ? server : insertCities(server, context);
  });
}
