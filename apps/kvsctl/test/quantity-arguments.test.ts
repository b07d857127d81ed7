import { expect, test } from "vitest";
import { parseOnly } from "./parse-only.ts";

test.each([
  ["stats --timeout", "timeout", "5s", 5000],
  ["cluster add --expires", "expires", "2h", 120],
  ["index create logs at --expire-after", "expireAfter", "1d", 86_400],
  ["index change logs at_1 --expire-after", "expireAfter", "1h30m", 5400],
  ["collection create load --bucket-span", "bucketSpan", "10m", 600],
  ["collection create log --size", "size", "1.5MB", 1_572_864],
  ["change-log set --max-bytes", "maxBytes", "1GB", 2 ** 30],
  ["certificates node n1 --days", "days", "90d", 90],
  ["tenant move acme --max-pause", "maxPause", "2.5s", 2500],
])("`%s` accepts a value with a unit, and a plain number", (line, name, withUnit, plain) => {
  expect(parseOnly(`${line} ${withUnit}`).options).toMatchObject({ [name]: plain });
  expect(parseOnly(`${line} ${plain}`).options).toMatchObject({ [name]: plain });
});

test("`user limit --limit` accepts a unit in a size, but not in a count", () => {
  const line = "user limit ada --limit bytesPerSecond=4MB --limit queryMemoryBytes=2048";

  expect(parseOnly(line).options).toMatchObject({
    limit: { bytesPerSecond: 4 << 20, queryMemoryBytes: 2048 },
  });
  expect(() => parseOnly("user limit ada --limit connections=1k")).toThrow("NAME=NUMBER");
});

test.each(["500ms", "1.5", "soon", "1M", "-1", "99999999999999999999"])(
  "`index create --expire-after` rejects %s, which is not a whole number of seconds",
  (value) => {
    expect(() => parseOnly(`index create logs at --expire-after ${value}`)).toThrow(
      "must be a whole number of seconds",
    );
  },
);
