/** `$text` in all languages. The texts have stop words, inflections, and the letters that MongoDB's stemmers treat in their own way. */
import { type DocumentValue } from "@kvs/codec";
import { type Call, type Options, type Scenario } from "./scenario.ts";

/** For each language by its code: two texts, and then searches. */
const SAMPLES: Readonly<Record<string, readonly string[]>> = {
  da: ["Børnene læser bøgerne i huset", "og et hus", "huse", "læse -børnene", "og"],
  nl: ["De fietsen staan bij de huizen", "een mogelijke fiets", "fiets", "mogelijkheid", "de"],
  en: ["The dog's running days", "a dog runs", "dogs", "run -day", "the"],
  fi: ["Talossa on tällä kertaa kirjoja", "talon kirja", "talo", "kirjat", "tällä"],
  fr: [
    "L'égoïste Hugo a fait des chansons aiguës",
    "alors une chanson naïve",
    "chanson",
    "égoïsme",
    "Hugo",
    "ugo",
    "fait",
    "aigu",
  ],
  de: [
    "Zwei rote Lampen, dass die Häuser leuchten",
    "ein Haus an der Straße",
    "Lampe",
    "Haus",
    "strasse",
    '"rote lampen"',
    "dass",
  ],
  hu: ["Első könyvek a kertből", "a kert és a könyv", "könyvet", "kert", "első", "kertből"],
  it: [
    "Adesso i bambini mangiano nell'albergo",
    "un bambino mangia",
    "bambina",
    "alberghi",
    "adesso",
  ],
  nb: ["Bilene står ved husene", "en bil og et hus", "biler", "huset -står", "og"],
  pt: ["A revolução das meninas", "as revoluções e uma menina", "menino", "revolução", "das"],
  ro: ["Această carte despre oraşele mari", "un oraş abia văzut", "oraşul", "această", "abia"],
  ru: ["Что читают зелёные книги", "ещё одна зеленая книга", "книгу", "зелёный", "что", "и"],
  es: ["Los niños cantaban canciones", "un niño canta la canción", "niña", "cancion", "los"],
  sv: ["Flickorna läser i husen", "en flicka och ett hus", "flickor", "huset", "och"],
  tr: [
    "ISPARTA ve İstanbul'daki kitaplar",
    "ılık bir kitap ancak",
    "kitapları",
    "ıspARTA",
    '"ISPARTA VE İST"',
    "ILIK",
    "ancak",
  ],
};

const SCORED: Options = { projection: { score: { $meta: "textScore" } }, sort: { _id: 1 } };

function search($search: string, options: object = {}): Call {
  return { method: "find", filter: { $text: { $search, ...options } }, options: SCORED };
}

function textIndex(options: Options): Call {
  return { method: "createIndex", operand: { t: "text", "part.t": "text" }, options };
}

const IN_ALL_LANGUAGES: readonly DocumentValue[] = Object.entries(SAMPLES).flatMap(
  ([language, texts]) => [
    { _id: `${language}1`, language, t: texts[0]! },
    { _id: `${language}2`, language: "none", part: { language, t: texts[1]! } },
  ],
);

export const TEXT_SCENARIOS: readonly Scenario[] = [
  // Documents and nested objects name their own languages.
  {
    documents: IN_ALL_LANGUAGES,
    calls: [
      textIndex({}),
      ...Object.entries(SAMPLES).flatMap(([$language, texts]) =>
        texts
          .slice(2)
          .flatMap((words) => [
            search(words, { $language }),
            search(words, { $language, $caseSensitive: true, $diacriticSensitive: true }),
          ]),
      ),
      search("Lampe", { $language: "klingon" }),
      { method: "insertMany", operand: [{ _id: "no", language: "no", t: "hus" }] },
    ],
  },
  // The index has the language, and another member overrides it.
  {
    documents: [
      { _id: 1, t: "Zwei rote Lampen", language: "TypeScript" },
      { _id: 2, t: "las lámparas rojas", idioma: "Spanish" },
    ],
    calls: [
      textIndex({ default_language: "german", language_override: "idioma" }),
      search("Lampe"),
      search("lámpara rojo", { $language: "ES" }),
      { method: "updateOne", filter: { _id: 1 }, operand: { $set: { idioma: "none" } } },
      search("Lampe"),
      search("Lampen", { $language: "none" }),
    ],
  },
];
