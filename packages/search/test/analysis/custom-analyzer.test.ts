import { Double } from "@kvs/codec";
import { expect, test } from "vitest";
import { ANALYZERS_VERSION, analyzerOf, tokensOf } from "../../src/index.ts";
import { custom, slicedTokensOf, termsOf } from "./fixture.ts";

const KEYWORD = { type: "keyword" };
const HTML = { charFilters: [{ type: "htmlStrip" }] };

test.each([
  [{ type: "standard", maxTokenLength: 3 }, "Abcde f", "Abc|de|f"],
  [{ type: "whitespace", maxTokenLength: 4n }, "a-b c.d.e", "a-b|c.d.|e"],
  [{ type: "edgeGram", minGram: 2, maxGram: new Double(4) }, "Ce\u0301 😀d", "Cé|Cé |Cé 😀"],
  [{ type: "nGram", minGram: 2, maxGram: 3 }, "ab😀d", "ab|ab😀|b😀|b😀d|😀d"],
  [{ type: "regexSplit", pattern: "[-.]+" }, "-a b--c.", "a b|c"],
  [{ type: "regexCaptureGroup", pattern: "(\\d+)-(\\d+)", group: 2 }, "1-22 x 3-44", "22|44"],
  [
    { type: "uaxUrlEmail" },
    "Ask a.b+c@ex-am.org, see https://ex.org/a?b=1. Or x@y",
    "Ask|a.b+c@ex-am.org|see|https://ex.org/a?b=1|Or|x|y",
  ],
])("the tokenizer %o splits %j", (tokenizer, text, terms) => {
  expect(termsOf(custom({ tokenizer }), text)).toBe(terms);
});

test.each([
  [{ type: "lowercase" }, "ÀB", "àb"],
  [{ type: "asciiFolding" }, "Łódź Straße Ærø ﬁn йод क्ष", "Lodz|Strasse|AEro|fin|йод|क्ष"],
  [{ type: "asciiFolding", originalTokens: "include" }, "café tea", "cafe|café|tea"],
  [{ type: "icuFolding" }, "Łódź ΟΔΌΣ Ｆuß 한글 שָׁלוֹם", "lodz|οδοσ|fuss|한글|שלום"],
  [{ type: "icuNormalizer", normalizationForm: "nfkc" }, "ﬁＮé", "fiNé"],
  [{ type: "length", min: 2, max: 3 }, "a bb ccc dddd", "bb|ccc"],
  [{ type: "stopword", tokens: ["The"] }, "the THE end", "end"],
  [{ type: "stopword", tokens: ["The"], ignoreCase: false }, "the The", "the"],
  [{ type: "snowballStemming", stemmerName: "english" }, "generously", "generous"],
  [{ type: "snowballStemming", stemmerName: "german" }, "häuser", "haus"],
  [{ type: "porterStemming" }, "generously", "gener"],
  [{ type: "englishPossessive" }, "Ann's it’S", "Ann|it"],
  [{ type: "edgeGram", minGram: 2, maxGram: 3 }, "a bcde", "bc|bcd"],
  [
    { type: "edgeGram", minGram: 2, maxGram: 3, termNotInBounds: "include" },
    "a bcde fg",
    "a|bc|bcd|bcde|fg",
  ],
  [{ type: "nGram", minGram: 2, maxGram: 2 }, "a𐐨cd", "a𐐨|𐐨c|cd"],
  [{ type: "shingle", minShingleSize: 2, maxShingleSize: 3 }, "a b c d", "a b|a b c|b c|b c d|c d"],
  [{ type: "reverse" }, "a𐐨c", "c𐐨a"],
  [
    { type: "regex", pattern: "(\\d)", replacement: "<$1\\$>", matches: "all" },
    "a1b2",
    "a<1$>b<2$>",
  ],
  [{ type: "regex", pattern: "\\d", replacement: "", matches: "first" }, "a1b2 3", "ab2"],
])("the filter %o changes %j", (filter, text, terms) => {
  expect(termsOf(custom({ tokenFilters: [filter] }), text)).toBe(terms);
});

test("filters run in their order, and those that fold also apply to a prefix", () => {
  const analyzer = custom({
    charFilters: [{ type: "mapping", mappings: { "-": "" } }],
    tokenizer: KEYWORD,
    tokenFilters: [
      { type: "trim" },
      { type: "lowercase" },
      { type: "flattenGraph" },
      { type: "nGram", minGram: 2, maxGram: 2 },
      { type: "removeDuplicates" },
    ],
  });

  expect(termsOf(analyzer, " A-Bab ")).toBe("ab|ba");
  expect(analyzer.normalize("A-Bab")).toBe("abab");
});

test.each([
  [
    HTML,
    "<p class='x'>Caf&eacute;<br>un<b>der</b></p><!-- a > b --><script>no</script>&#x41;&amp;B&nbsp;1 < 2",
    ["Café=Caf&eacute;", "under=un<b>der", "A=&#x41;", "B=B", "1=1", "2=2"],
  ],
  [HTML, "&nothing; <open", ["nothing=nothing", "open=open"]],
  [
    { charFilters: [{ type: "htmlStrip", ignoredTags: ["a"] }] },
    "<a>x</a><i>y</i>",
    ["a=a", "x=x", "a=a", "y=y"],
  ],
  [
    { charFilters: [{ type: "mapping", mappings: { "c++": "cpp", c: "see", é: "E", e: "_" } }] },
    "c++ c te\u0301",
    ["cpp=c++", "see=c", "tE=te\u0301"],
  ],
  [
    { charFilters: [{ type: "htmlStrip" }, { type: "icuNormalize" }] },
    "<i>Ｆuß</i> É",
    ["fuss=Ｆuß", "é=É"],
  ],
])("after %j, the offsets point into the original of %j", (definition, text, tokens) => {
  const found = tokensOf(custom(definition), text).map(
    ({ term, start, end }) => `${term}=${text.slice(start, end)}`,
  );

  expect(found).toEqual(tokens);
});

test.each([
  HTML,
  { tokenizer: { type: "regexSplit", pattern: " " } },
  { tokenizer: { type: "nGram", minGram: 3, maxGram: 3 } },
  { tokenFilters: [{ type: "shingle", minShingleSize: 2, maxShingleSize: 2 }] },
])("%j gives the same tokens in slices", (definition) => {
  const text = "some <b>words</b> ".repeat(600);

  const { tokens, pauses } = slicedTokensOf(custom(definition), text);

  expect(pauses).toBeGreaterThan(1);
  expect(JSON.stringify(tokens) === JSON.stringify(tokensOf(custom(definition), text))).toBe(true);
});

test("a pattern's pieces of a long text end between words", () => {
  const terms = termsOf(
    custom({ tokenizer: { type: "regexSplit", pattern: " " } }),
    "abcdef ".repeat(1000),
  );

  expect(new Set(terms.split("|"))).toEqual(new Set(["abcdef"]));
});

test("mappings cannot make a text many times as long", () => {
  const analyzer = custom({
    charFilters: [{ type: "mapping", mappings: { a: "a ".repeat(100) } }],
  });

  expect(tokensOf(analyzer, "a".repeat(1000)).length).toBeLessThan(5000);
});

test.each([
  [{ tokenizer: undefined }, /analyzers\[0\].tokenizer must be an object/],
  [
    { tokenizer: { type: "thai" } },
    /tokenizer: type "thai" is not supported; use one of edgeGram, keyword/,
  ],
  [
    { tokenFilters: [{ type: "kStemming" }] },
    /tokenFilters\[0\]: type "kStemming" is not supported; use one of asciiFolding/,
  ],
  [
    { tokenFilters: [{ type: "length", minimum: 2 }] },
    /unknown option "minimum"; expected one of type, min, max/,
  ],
  [
    { tokenFilters: [{ type: "edgeGram", minGram: 3, maxGram: 2 }] },
    /maxGram must be a whole number from 3/,
  ],
  [{ tokenFilters: [{ type: "stopword", tokens: [] }] }, /at least one word/],
  [{ tokenFilters: [{ type: "stopword", tokens: [1] }] }, /an array of strings/],
  [{ tokenFilters: { type: "trim" } }, /tokenFilters must be an array/],
  [
    { tokenFilters: Array.from({ length: 3 }, () => ({ type: "nGram", minGram: 1, maxGram: 20 })) },
    /one token into 8000/,
  ],
  [{ tokenizer: { type: "regexSplit", pattern: "(" } }, /the pattern is invalid/],
  [
    { tokenizer: { type: "regexCaptureGroup", pattern: "(a)", group: 2 } },
    /group must be a whole number from 0 to 1/,
  ],
  [
    { charFilters: [{ type: "mapping", mappings: { "": "x" } }] },
    /keys, each of 1 to 255 characters/,
  ],
  [{ name: "lucene.own" }, /"name" must not/],
])("the definition %j is refused", (definition, message) => {
  expect(() => custom(definition)).toThrow(message);
});

test("every definition of a list is checked, whichever is asked for", () => {
  const ask =
    (...analyzers: object[]) =>
    () =>
      analyzerOf("lucene.standard", ANALYZERS_VERSION, { analyzers });

  expect(ask({ name: "a", tokenizer: KEYWORD }, { name: "a", tokenizer: KEYWORD })).toThrow(
    /duplicate analyzer name "a"/,
  );
  expect(ask({ name: "a", tokenizer: { type: "regexSplit", pattern: "a" } })).toThrow(
    /pass the option compilePattern/,
  );
});
