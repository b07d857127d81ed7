import { expect, test } from "vitest";
import { decodeBase64, encodeBase64 } from "../src/base64.ts";

const BYTES = Uint8Array.of(0xfb, 0xff, 0x61, 0x62);

test("each alphabet writes bytes as RFC 4648 does, and reads them back", () => {
  expect(encodeBase64(BYTES)).toBe("+/9hYg==");
  expect(encodeBase64(BYTES, "base64url")).toBe("-_9hYg");
  expect(decodeBase64("+/9hYg==")).toEqual(BYTES);
  expect(decodeBase64("-_9hYg", "base64url")).toEqual(BYTES);
});

test.each(["+/9hYg", "-_9hYg==", "+/9h Yg==", "+/9hYh==", "+/9hYg==!"])(
  "%s is not base64",
  (text) => {
    expect(decodeBase64(text)).toBeUndefined();
  },
);
