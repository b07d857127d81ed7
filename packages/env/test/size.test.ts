import { expect, test } from "vitest";
import { formatSize, sizeBytesOf } from "../src/size.ts";

test.each([
  ["0", 0],
  ["1000 b", 1000],
  ["64KB", 64 << 10],
  ["512m", 512 << 20],
  ["512Mi", 512 << 20],
  ["1.5 GiB", 1536 << 20],
  ["2tb", 2 ** 41],
  ["0.1KB", 103],
])("sizeBytesOf parses %s in powers of 1024", (text, bytes) => {
  expect(sizeBytesOf(text)).toBe(bytes);
});

test.each(["", "MB", "-1", "1.5", "1.5B", "1,5GB", "5iB", "1PB", "1MB 1KB", "99999999TB"])(
  "sizeBytesOf rejects %j",
  (text) => {
    expect(sizeBytesOf(text)).toBeUndefined();
  },
);

test.each(["0 B", "1000 B", "64 KB", "500 MB", "1000 MB", "1500 MB", "1.1 GB", "1.25 GB", "2 TB"])(
  "formatSize shows %s as it was typed",
  (text) => {
    expect(formatSize(sizeBytesOf(text)!)).toBe(text);
  },
);

test.each([
  [0.3333, "0.3 B"],
  [2049, "2 KB"],
  [1_250_001, "1.2 MB"],
  [12_348 << 10, "12.1 MB"],
  [2 ** 52, "4096 TB"],
])("formatSize rounds a measured size of %d bytes to %s", (bytes, text) => {
  expect(formatSize(bytes)).toBe(text);
});
