/**
 * How languages differ from the root collation. Indexes store keys that are made from this, so an entry never changes.
 *
 * The rules are those of common/collation in CLDR 41. Copyright © 1991-2022 Unicode, Inc.; its licence is in
 * LICENSE-UNICODE of this package. The Danish œ stands where MongoDB has it.
 */

export interface Locale {
  /** In the syntax of UTS #35, part 5, as far as `WeightTable` reads it. */
  readonly rules?: string;
  /** The primary weights, [from, to), of a script that comes before Latin. */
  readonly firstScript?: readonly [from: number, to: number];
  readonly defaults?: { readonly caseFirst?: "upper"; readonly backwards?: true };
}

/** The order of English and of every other language that needs no rules. */
export const ROOT: Locale = {};
const ROOT_NAMES = "ca de de_AT en en_US fr ga id it lb ms nl pt sw zu";

const GREEK = [0x240d, 0x243a] as const;
const CYRILLIC = [0x2476, 0x2639] as const;

const TAILORED: Readonly<Record<string, Locale>> = {
  be: { firstScript: CYRILLIC, rules: "&Е<ё<<<Ё &у<ў<<<Ў" },
  bg: { firstScript: CYRILLIC },
  cs: { rules: "&C<č<<<Č &H<ch<<<cH<<<Ch<<<CH &R<ř<<<Ř &S<š<<<Š &Z<ž<<<Ž" },
  cy: {
    rules:
      "&C<ch<<<Ch<<<CH &D<dd<<<Dd<<<DD &F<ff<<<Ff<<<FF &G<ng<<<Ng<<<NG &L<ll<<<Ll<<<LL " +
      "&P<ph<<<Ph<<<PH &R<rh<<<Rh<<<RH &T<th<<<Th<<<TH",
  },
  da: {
    defaults: { caseFirst: "upper" },
    rules:
      "&D<<đ<<<Đ<<ð<<<Ð &th<<<þ &TH<<<Þ &Y<<ü<<<Ü<<ű<<<Ű &[before " +
      "1]ǀ<æ<<<Æ<<ä<<<Ä<ø<<<Ø<<ö<<<Ö<<ő<<<Ő<<œ<<<Œ<å<<<Å<<<aa<<<Aa<<<AA",
  },
  el: { firstScript: GREEK },
  eo: { rules: "&C<ĉ<<<Ĉ &G<ĝ<<<Ĝ &H<ĥ<<<Ĥ &J<ĵ<<<Ĵ &S<ŝ<<<Ŝ &U<ŭ<<<Ŭ" },
  es: { rules: "&N<ñ<<<Ñ" },
  et: { rules: "&[before 1]T<š<<<Š<z<<<Z<ž<<<Ž &[before 1]X<õ<<<Õ<ä<<<Ä<ö<<<Ö<ü<<<Ü" },
  fi: {
    rules:
      "&D\u0335<<đ<<<Đ &G\u0335<<ǥ<<<Ǥ &N\u0335<<ŋ<<<Ŋ &T\u0335<<ŧ<<<Ŧ &Y<<ü<<<Ü " +
      "&Z\u0335<<ʒ<<<Ʒ &[before 1]ǀ<å<<<Å<ä<<<Ä<<æ<<<Æ<ö<<<Ö<<ø<<<Ø",
  },
  fil: { rules: "&N<ñ<<<Ñ<ng<<<Ng<<<NG" },
  fo: {
    rules:
      "&D<<đ<<<Đ<<ð<<<Ð &t<<<þ/h &T<<<Þ/H &Y<<ü<<<Ü<<ű<<<Ű &[before " +
      "1]ǀ<æ<<<Æ<<ä<<<Ä<<ę<<<Ę<ø<<<Ø<<ö<<<Ö<<ő<<<Ő<<œ<<<Œ<å<<<Å<<<aa<<<Aa<<<AA",
  },
  hu: {
    rules:
      "&C<cs<<<Cs<<<CS &D<dz<<<Dz<<<DZ &DZ<dzs<<<Dzs<<<DZS &G<gy<<<Gy<<<GY &L<ly<<<Ly<<<LY " +
      "&N<ny<<<Ny<<<NY &S<sz<<<Sz<<<SZ &T<ty<<<Ty<<<TY &Z<zs<<<Zs<<<ZS &O<ö<<<Ö<<ő<<<Ő " +
      "&U<ü<<<Ü<<ű<<<Ű &cs<<<ccs/cs &Cs<<<Ccs/cs &CS<<<CCS/CS &dz<<<ddz/dz &Dz<<<Ddz/dz " +
      "&DZ<<<DDZ/DZ &dzs<<<ddzs/dzs &Dzs<<<Ddzs/dzs &DZS<<<DDZS/DZS &gy<<<ggy/gy " +
      "&Gy<<<Ggy/gy &GY<<<GGY/GY &ly<<<lly/ly &Ly<<<Lly/ly &LY<<<LLY/LY &ny<<<nny/ny " +
      "&Ny<<<Nny/ny &NY<<<NNY/NY &sz<<<ssz/sz &Sz<<<Ssz/sz &SZ<<<SSZ/SZ &ty<<<tty/ty " +
      "&Ty<<<Tty/ty &TY<<<TTY/TY &zs<<<zzs/zs &Zs<<<Zzs/zs &ZS<<<ZZS/ZS",
  },
  is: {
    rules:
      "&[before 1]b<á<<<Á &d<<đ<<<Đ<ð<<<Ð &[before 1]f<é<<<É &[before 1]j<í<<<Í &[before " +
      "1]p<ó<<<Ó &[before 1]v<ú<<<Ú &[before 1]z<ý<<<Ý &[before " +
      "1]ǀ<æ<<<Æ<<ä<<<Ä<ö<<<Ö<<ø<<<Ø<å<<<Å",
  },
  kk: { firstScript: CYRILLIC, rules: "&Е<ё<<<Ё &Ұ<ү<<<Ү &[before 1]ь<і<<<І" },
  lt: {
    rules:
      "&\u0300=\u0307\u0300 &\u0301=\u0307\u0301 &\u0303=\u0307\u0303 &A<<ą<<<Ą &C<č<<<Č " +
      "&E<<ę<<<Ę<<ė<<<Ė &I<<į<<<Į<<y<<<Y &S<š<<<Š &U<<ų<<<Ų<<ū<<<Ū &Z<ž<<<Ž",
  },
  lv: {
    rules:
      "&[before 1]D<č<<<Č &[before 1]H<ģ<<<Ģ &I<<y<<<Y &[before 1]L<ķ<<<Ķ &[before " +
      "1]M<ļ<<<Ļ &[before 1]O<ņ<<<Ņ &[before 1]S<ŗ<<<Ŗ &[before 1]T<š<<<Š &[before " +
      "1]Ʒ<ž<<<Ž",
  },
  nb: {
    rules:
      "&D<<đ<<<Đ<<ð<<<Ð &t<<<þ/h &T<<<Þ/H &Y<<ü<<<Ü<<ű<<<Ű &[before " +
      "1]ǀ<æ<<<Æ<<ä<<<Ä<<ę<<<Ę<ø<<<Ø<<ö<<<Ö<<ő<<<Ő<<œ<<<Œ<å<<<Å<<aa<<<Aa<<<AA",
  },
  pl: { rules: "&A<ą<<<Ą &C<ć<<<Ć &E<ę<<<Ę &L<ł<<<Ł &N<ń<<<Ń &O<ó<<<Ó &S<ś<<<Ś &Z<ź<<<Ź<ż<<<Ż" },
  ro: { rules: "&A<ă<<<Ă<â<<<Â &I<î<<<Î &S<ş=ș<<<Ş=Ș &T<ţ=ț<<<Ţ=Ț" },
  ru: { firstScript: CYRILLIC },
  sk: { rules: "&A<ä<<<Ä &C<č<<<Č &H<ch<<<cH<<<Ch<<<CH &O<ô<<<Ô &R<ř<<<Ř &S<š<<<Š &Z<ž<<<Ž" },
  sl: { rules: "&C<č<<<Č<ć<<<Ć &D<đ<<<Đ &S<š<<<Š &Z<ž<<<Ž" },
  sq: {
    rules:
      "&[before 1]D<ç<<<Ç &[before 1]E<dh<<<Dh<<<DH &[before 1]F<ë<<<Ë &[before " +
      "1]H<gj<<<Gj<<<GJ &[before 1]M<ll<<<Ll<<<LL &[before 1]O<nj<<<Nj<<<NJ &[before " +
      "1]S<rr<<<Rr<<<RR &[before 1]T<sh<<<Sh<<<SH &[before 1]U<th<<<Th<<<TH &[before " +
      "1]Y<xh<<<Xh<<<XH &[before 1]Ʒ<zh<<<Zh<<<ZH",
  },
  sv: {
    rules:
      "&D<<đ<<<Đ<<ð<<<Ð &t<<<þ/h &T<<<Þ/H &Y<<ü<<<Ü<<ű<<<Ű &[before " +
      "1]ǀ<å<<<Å<ä<<<Ä<<æ<<<Æ<<ę<<<Ę<ö<<<Ö<<ø<<<Ø<<ő<<<Ő<<œ<<<Œ<<ô<<<Ô",
  },
  tr: { rules: "&C<ç<<<Ç &G<ğ<<<Ğ &[before 1]i<ı<<<I &i<<<İ &O<ö<<<Ö &S<ş<<<Ş &U<ü<<<Ü" },
  uk: { firstScript: CYRILLIC, rules: "&Г<ґ<<<Ґ &ꙇ<ї<<<\uA676<<<Ї" },
  vi: {
    rules:
      "&\u0300<<\u0309<<\u0303<<\u0301<<\u0323 &a<ă<<<Ă<â<<<Â &d<đ<<<Đ &e<ê<<<Ê " +
      "&o<ô<<<Ô<ơ<<<Ơ &u<ư<<<Ư",
  },
  fr_CA: { defaults: { backwards: true } },
};

/** By the names that MongoDB gives them. */
export const LOCALES: ReadonlyMap<string, Locale> = new Map([
  ...ROOT_NAMES.split(" ").map((name) => [name, ROOT] as const),
  ...Object.entries(TAILORED),
]);
