/**
 * The languages of text indexes. Their stop words and stemmers are those of @kvs/search, except where MongoDB has others. The
 * exceptions were found by asking MongoDB 8.3, and include its misspellings, because `$text` promises its results and scores.
 * They decide what an index stores, so they never change.
 */
import { type Language as Stemmed, stemOf, stopWordsOf } from "@kvs/search/internal";

export type Language = Stemmed | "none";

const CODES: Readonly<Record<Stemmed, string>> = {
  danish: "da",
  dutch: "nl",
  english: "en",
  finnish: "fi",
  french: "fr",
  german: "de",
  hungarian: "hu",
  italian: "it",
  norwegian: "nb",
  portuguese: "pt",
  romanian: "ro",
  russian: "ru",
  spanish: "es",
  swedish: "sv",
  turkish: "tr",
};
const NAMES_AND_CODES = Object.entries(CODES) as [Stemmed, string][];

const BY_NAME: ReadonlyMap<string, Language> = new Map([
  ["none", "none"],
  ...NAMES_AND_CODES.map(([name]) => [name, name] as const),
  ...NAMES_AND_CODES.map(([name, code]) => [code, name] as const),
]);

/** For messages. */
export const LANGUAGE_NAMES: string = `${NAMES_AND_CODES.map(([name, code]) => `${name} (${code})`).join(", ")} and none`;

/** `undefined` for any other name or value. */
export function languageNamed(name: unknown): Language | undefined {
  return typeof name === "string" && name.length < 16 ? BY_NAME.get(name.toLowerCase()) : undefined;
}

const stopWords = new Map<Stemmed, ReadonlySet<string>>();

/** Takes a word in lower case, with its accents. */
export function isListedStopWord(word: string, language: Stemmed): boolean {
  let words = stopWords.get(language);
  if (words === undefined) {
    const { only, more = "", fewer = "" } = STOP_WORDS[language] ?? {};
    const dropped = new Set(fewer.split(/\s+/));
    const listed = only?.split(/\s+/) ?? [...stopWordsOf(language), ...more.split(/\s+/)];
    words = new Set(listed.filter((each) => each !== "" && !dropped.has(each)));
    stopWords.set(language, words);
  }
  return words.has(word);
}

/** The stem that MongoDB gives a word. */
export function stemmed(word: string, language: Stemmed): string {
  const pattern = NEWER_RULES[language];
  const disguised =
    pattern === undefined ? word : word.replaceAll(pattern, (letter) => DISGUISES[letter]!);
  const stem = stemOf(disguised, language);
  if (disguised === word) return stem;
  return stem
    .split("")
    .map((unit, at) => (unit === disguised[at] ? word[at]! : unit))
    .join("");
}

/** MongoDB has an older Snowball, which lacks the rules for these letters. They are hidden from the stemmer, and put back afterwards. */
const NEWER_RULES: Readonly<Partial<Record<Stemmed, RegExp>>> = {
  french: /[ïH]|(?<!gu)ë|(?<=^aigu)ë|ë(?!s?$)/g,
  hungarian: /[őűõû]/g,
  portuguese: /(?<=u)ç(?=ão$|ões$)/g,
  russian: /ё/g,
};

/** No rule names "ô", a vowel, or "#", which counts as a consonant. The older Hungarian stemmer has "õ" and "û" for "ő" and "ű". */
const DISGUISES: Readonly<Record<string, string>> = {
  H: "#",
  ï: "ô",
  ë: "ô",
  ő: "#",
  ű: "#",
  õ: "ő",
  û: "ű",
  ç: "#",
  ё: "#",
};

const STOP_WORDS: Readonly<
  Partial<Record<Stemmed, { only?: string; more?: string; fewer?: string }>>
> = {
  finnish: { more: `tuota tällä`, fewer: `tallä tuotä` },
  french: {
    more: `a alors aucun aussi autre avant avoir bon car ceux chaque ci comme comment dedans dehors depuis deux
    devoir devrait devrez devriez devrions devrons devront dois doit donc dos droite dès début dù elles
    encore faire fais faisez fait faites fois font force haut hors juste là maintenant moins mot ni nom
    nommé nommée nommés nouveau nouveaux où parce parole personne personnes peu peut plupart pourquoi quand
    seulement si sien sous sujet tandis tellement tels tous tout trop très valeur voient vois voit vont vu
    ça état être`,
    fewer: `c celà s étée étées`,
  },
  german: { more: `dass`, fewer: `anderr` },
  hungarian: {
    more: `elsõ elõ elõször elõtt õ õk õket`,
    fewer: `első elő először előtt ő ők őket`,
  },
  italian: {
    more: `adesso allora altre altri altro ancora avere dentro ecco fare fino fra giù me no però pochi poco qua
    quasi qui quindi senza sopra sotto stare stesso te vai`,
  },
  romanian: {
    only: `a abia acea aceasta aceea aceeasi aceia acel acela acelasi acelea acest acesta aceste acestea acestei
    acestia acestui acolo acum adica ai aia aici aiurea al ala alaturi ale alt alta altceva alte altfel alti
    altii altul am anume apoi ar are as asa asemenea asta astazi astfel asupra atare atat atata atatea
    atatia ati atit atita atitea atitia atunci au avea avem avut azi b ba bine c ca cam cand capat care
    careia carora caruia cat catre ce cea ceea cei ceilalti cel cele celor ceva chiar ci cind cine cineva
    cit cita cite citeva citi citiva conform cu cui cum cumva d da daca dar dat de deasupra deci decit
    degraba deja desi despre din dintr dintre doar dupa e ea ei el ele era este eu exact f face fara fata
    fel fi fie foarte fost g geaba h i ia iar ii il imi in inainte inapoi inca incit insa intr intre isi iti
    j k l la le li lor lui m ma mai mare mi mod mult multa multe multi n ne ni nici niciodata nimeni nimic
    niste noi nostri nou noua nu numai o or ori orice oricum p pai parca pe pentru peste pina plus prea prin
    putini r s sa sai sale sau se si sint sintem spre sub sunt suntem sus t te ti toata toate tocmai tot
    toti totul totusi tu tuturor u ul ului un una unde unei unele uneori unii unor unui unul v va voi vom
    vor vreo vreun x z`,
  },
  russian: {
    more: `вроем еловек ем еред ерез заем конено луше ниего од осле оти отом отому оять ри ро сейас теерь тоб тобы
    уть`,
    fewer: `впрочем еще зачем конечно лучше ничего опять перед по под после потом потому почти при про сейчас теперь
    чего человек чем через что чтоб чтобы чуть`,
  },
  turkish: {
    only: `acaba altmýþ altý ama bana bazý belki ben benden beni benim beþ bin bir biri birkaç birkez birþey
    birþeyi biz bizden bizi bizim bu buna bunda bundan bunu bunun da daha dahi de defa diye doksan dokuz
    dört elli en gibi hem hep hepsi her hiç iki ile ise için katrilyon kez ki kim kimden kime kimi kýrk
    milyar milyon mu mü mý nasýl ne neden nerde nerede nereye niye niçin on ona ondan onlar onlardan onlari
    onlarýn onu otuz sanki sekiz seksen sen senden seni senin siz sizden sizi sizin trilyon tüm ve veya ya
    yani yedi yetmiþ yirmi yüz çok çünkü üç þey þeyden þeyi þeyler þu þuna þunda þundan þunu`,
  },
};
