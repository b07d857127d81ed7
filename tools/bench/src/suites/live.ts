import { join } from "node:path";
import { feedMeasures } from "../measures/feeds.ts";
import { takeover } from "../measures/takeover.ts";
import { CLOSE_PAIRS, Site, TOP_TEN, playerOf } from "../servers/live-site.ts";
import { type Contender, type Measure, type Suite } from "../suite.ts";

export const liveSuite: Suite = {
  name: "live",
  description:
    "the cost and the lag of live queries and change feeds; the takeover of a shared folder",
  measures: [
    {
      id: "live.put.64",
      unit: "1/s",
      samples: CLOSE_PAIRS,
      ...inserts(true),
      peers: [{ name: "plain", ...inserts(false) }],
    },
    lag(),
    ...feedMeasures(),
    takeover(),
  ],
};

/** The documents go into the collection of the queries, so each has to be found to match none of them. */
function inserts(isFollowed: boolean): Contender {
  let site: Site;
  return {
    prepare: async ({ folder, isQuick }) => {
      site = await Site.open(join(folder, isFollowed ? "live-followed" : "live-plain"));
      if (isFollowed)
        await site.subscribe(isQuick, (reader, at) =>
          reader.collection("players").find({ filter: { team: `followed-${at}` }, ...TOP_TEN }),
        );
      return { type: "ready", dispose: () => site.close() };
    },
    run: (context) => site.inserts(context),
  };
}

/** Each write brings a new player to the top of the list. */
function lag(): Measure {
  let site: Site;
  let [score, subscribers] = [0, 0];
  return {
    id: "live.lag-p99-ms",
    unit: "ms",
    better: "less",
    prepare: async ({ folder, isQuick }) => {
      site = await Site.open(join(folder, "live-lag"));
      await site.players.insertMany(Array.from({ length: 100 }, () => playerOf(score++)));
      subscribers = await site.subscribe(isQuick, (reader) =>
        reader.collection("players").find(TOP_TEN),
      );
      return { type: "ready", dispose: () => site.close() };
    },
    run: (context) => site.lag(context, subscribers, () => playerOf(score++)),
  };
}
