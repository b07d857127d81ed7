import { expect, test } from "vitest";
import { wholeIntervals } from "../src/pages/series/series-lines.ts";

test.each([
  ["2026-03-01T10:07", "2026-03-01T11:00", 10, "2026-03-01T10:00", "2026-03-01T11:10"],
  ["1999-12-30T12:00", "2000-01-09T12:00", 7 * 1440, "1999-12-25T00:00", "2000-01-15T00:00"],
])(
  "from %s to %s, whole intervals of %i minutes run from %s to %s",
  (from, to, minutes, ...whole) => {
    const [fromMs, toMs] = whole.map((time) => Date.parse(`${time}Z`));
    const range = { fromMs: Date.parse(`${from}Z`), toMs: Date.parse(`${to}Z`) };

    expect(wholeIntervals(range, 60_000 * minutes)).toEqual({ fromMs, toMs });
  },
);
