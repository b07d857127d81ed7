import { sleep } from "@kvs/env";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { DeliveryTime } from "../../../src/engine/live/delivery-time.ts";
import { newStorage } from "../../fixture.ts";

/** An evaluation takes `ms` and is followed by `restMs`. Time that is used comes back at a fifth of the clock's speed. */
type Evaluation = readonly [subject: string, ms: number, restMs?: number];

// oxfmt-ignore
test.for<[string, Evaluation[], string]>([
  ["may use 100 ms at once", [["ada", 95]], "evaluated"],
  ["is interrupted after 100 ms", [["ada", 105]], "interrupted"],
  ["has only the rest for its next evaluation", [["ada", 60], ["ada", 45]], "interrupted"],
  ["adds up its evaluations", [["ada", 40], ["ada", 40], ["ada", 35]], "interrupted"],
  ["evaluates nothing while it is in debt", [["ada", 200, 450], ["ada", 1]], "refused"],
  ["gets a fifth of the time back", [["ada", 200, 750], ["ada", 45]], "evaluated"],
  ["gets no more than a fifth back", [["ada", 200, 750], ["ada", 55]], "interrupted"],
  ["saves up no more than 100 ms", [["ada", 1, 5000], ["ada", 105]], "interrupted"],
  ["does not pay for another", [["bob", 200], ["ada", 95]], "evaluated"],
])("a subject %s", ([, evaluations, expected]) =>
  new InstantWorld(newStorage()).run(async ({ clock }) => {
    const time = new DeliveryTime(clock);
    let events: string[] = [];

    for (const [subject, ms, restMs = 0] of evaluations) {
      time.sweep();
      events = [];
      const evaluate = async (): Promise<void> => void (await sleep(clock, ms), events.push("end"));
      await time.spend(subject, evaluate, () => events.push("give up"));
      await sleep(clock, restMs);
    }
    await sleep(clock, 1000);

    const names = { end: "evaluated", "give up,end": "interrupted", "give up": "refused" };
    expect(names[events.join() as keyof typeof names]).toBe(expected);
  }),
);
