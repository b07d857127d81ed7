import * as fc from "fast-check";
import { expect, test } from "vitest";
import * as chosen from "#platform";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import * as node from "../src/platform/node.ts";
import * as portableFunctions from "../src/platform/portable.ts";

const portable: typeof node = portableFunctions;
const bytes = fc.uint8Array({ maxLength: 300, size: "max" });

async function expectSame<T>(
  inputs: fc.Arbitrary<T>,
  call: (platform: typeof node, input: T) => unknown,
) {
  await fc.assert(
    fc.property(inputs, (input) => {
      expect(call(portable, input)).toEqual(call(node, input));
    }),
    { numRuns: repeats(200) },
  );
}

test("Node.js gets its native functions", () => {
  expect(chosen).toBe(node);
});

test("both platforms compute the same checksums", async () => {
  await expectSame(fc.tuple(bytes, fc.nat(2 ** 32 - 1)), (each, input) =>
    each.platformCrc32(...input),
  );
});

test("both platforms take the same bytes for equal", async () => {
  const few = fc.uint8Array({ max: 1, maxLength: 3 });

  await expectSame(fc.tuple(few, few), (each, input) => each.platformEquals(...input));
});

test("both platforms count the same bytes of a text, also with lone surrogates", async () => {
  const unit = fc.constantFrom(
    ..."a\0\x7F\x80\u07FF\u0800\uFEFF\uD800\uDBFF\uDC00\uDFFF".split(""),
  );

  await expectSame(fc.string({ unit, maxLength: 80, size: "max" }), (each, text) =>
    each.platformUtf8Length(text),
  );
});

test("both platforms refuse the same sequences as UTF-8", () => {
  const leads = [0x7f, 0x80, 0xc0, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef, 0xf0, 0xf4, 0xf5, 0xff];
  const followers = [0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbb, 0xbf, 0xc0];
  const tails = [[], [0x80], [0xbf], [0x41], [0x80, 0x80], [0x80, 0x41], [0x80, 0x80, 0x80]];
  const sequences = leads.flatMap((lead) => [
    Uint8Array.of(lead),
    ...followers.flatMap((second) => tails.map((tail) => Uint8Array.of(lead, second, ...tail))),
  ]);

  const verdicts = sequences.map((each) => portable.platformIsUtf8(each));

  expect(verdicts).toEqual(sequences.map((each) => node.platformIsUtf8(each)));
  expect(new Set(verdicts).size).toBe(2);
});

test.each(["base64", "base64url"] as const)(
  "both platforms write the same %s",
  async (alphabet) => {
    const long = Uint8Array.from({ length: 200_000 }, (_, at) => at * 7);

    await expectSame(bytes, (each, input) => each.platformToBase64(input, alphabet));
    expect(portable.platformToBase64(long, alphabet)).toBe(node.platformToBase64(long, alphabet));
  },
);

test("both platforms read the same bytes from base64 of any length and padding", async () => {
  await expectSame(fc.stringMatching(/^[A-Za-z0-9+/_-]{0,20}={0,2}$/), (each, text) =>
    Array.from(each.platformFromBase64(text)),
  );
});

test("the portable decoder of base64 throws at no text, as Node's does not", async () => {
  await fc.assert(
    fc.property(fc.string(), (text) => {
      expect(portable.platformFromBase64(`A=\xE9${text}`)).toBeInstanceOf(Uint8Array);
    }),
  );
});
