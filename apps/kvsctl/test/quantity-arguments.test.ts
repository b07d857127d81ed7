import { expect, test } from "vitest";
import { parseOnly } from "./parse-only.ts";

test.each([
  ["stats --timeout", "timeout", "5s", 5000],
  ["cluster add --expires", "expires", "2h", 120],
  ["index create logs at --expire-after", "expireAfter", "1d", 86_400],
  ["index set logs at_1 --expire-after", "expireAfter", "1h30m", 5400],
  ["collection create load --bucket-span", "bucketSpan", "10m", 600],
  ["collection create log --size", "size", "1.5MB", 1_572_864],
  ["change-log set --max-bytes", "maxBytes", "1GB", 2 ** 30],
  ["certificate create-node n1 --days", "days", "90d", 90],
  ["tenant move acme --max-pause", "maxPause", "2.5s", 2500],
])("`%s` accepts a value with a unit, and a plain number", (line, name, withUnit, plain) => {
  expect(parseOnly(`${line} ${withUnit}`).options).toMatchObject({ [name]: plain });
  expect(parseOnly(`${line} ${plain}`).options).toMatchObject({ [name]: plain });
});

test.each([
  "collection create log --size 1.5",
  "collection create log --size 1.5B",
  "change-log set --max-bytes 1.5",
  "user set-limits ada --limit bytesPerSecond=1.5",
])("`%s` is rejected, because it is a fraction of a byte", (line) => {
  expect(() => parseOnly(line)).toThrow("or a whole number of bytes");
});

test("a tenant's quota still rounds a fraction of a byte up", () => {
  expect(parseOnly("tenant set acme --storage 1.5").options).toMatchObject({ storage: 2 });
});

test("`user set-limits --limit` accepts a unit in a size, but not in a count", () => {
  const line = "user set-limits ada --limit bytesPerSecond=4MB --limit queryMemoryBytes=2048";

  expect(parseOnly(line).options).toMatchObject({
    limit: { bytesPerSecond: 4 << 20, queryMemoryBytes: 2048 },
  });
  expect(() => parseOnly("user set-limits ada --limit connections=1k")).toThrow("NAME=NUMBER");
});

test.each(["500ms", "0.4ms", "1.5", "soon", "1M", "-1", "99999999999999999999"])(
  "`index create --expire-after` rejects %s, which is not a whole number of seconds",
  (value) => {
    expect(() => parseOnly(`index create logs at --expire-after ${value}`)).toThrow(
      "must be a whole number of seconds",
    );
  },
);
