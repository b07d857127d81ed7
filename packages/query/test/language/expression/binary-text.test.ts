import { expect, test } from "vitest";
import { compileExpression } from "../../../src/language/expression/compile-expression.ts";

/** Converts a string to bytes, and those to hexadecimal digits. */
function convert(input: string, format: string): unknown {
  const bytes = { $convert: { input, to: "binData", format } };
  const digits = { $convert: { input: bytes, to: "string", format: "hex" } };
  return compileExpression(digits, "e").evaluate({}, { nowMs: 0 });
}

test.each([
  { format: "base64", valid: "+/8=", wrongLength: "+/8", wrongDigit: "-_8=", spaced: "+/ 8" },
  { format: "base64url", valid: "-_8", wrongLength: "-_8AA", wrongDigit: "+/8", spaced: "-_ 8" },
  { format: "hex", valid: "fbFF", wrongLength: "fbF", wrongDigit: "fbFG", spaced: "fb  FF" },
])(
  "$format is not converted to bytes if only its length or only one of its characters is wrong",
  ({ format, valid, wrongLength, wrongDigit, spaced }) => {
    expect(convert(valid, format)).toBe("FBFF");
    for (const input of [wrongLength, wrongDigit, spaced])
      expect(() => convert(input, format), input).toThrow(/^QUERY_.*cannot be converted/);
  },
);
