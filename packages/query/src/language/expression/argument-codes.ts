/** MongoDB's numbers for the ways in which the named arguments of an operator, an accumulator or a stage can be wrong. */

export interface ArgumentCodes {
  readonly noObject: number;
  readonly unknown: number;
  /** One for all required arguments, or one for each in their order. */
  readonly missing: number | readonly number[];
}

const DATE_PARTS =
  "$year $month $dayOfMonth $hour $minute $second $millisecond $dayOfWeek $dayOfYear $week $isoWeekYear $isoWeek $isoDayOfWeek";

/** As MongoDB 8.3 answers. */
const ROWS: readonly (readonly [
  names: string,
  noObject: number,
  unknown: number,
  missing: ArgumentCodes["missing"],
])[] = [
  ["$cond", 16_020, 17_083, [17_080, 17_081, 17_082]],
  ["$switch", 40_060, 40_067, 40_068],
  ["$switch.branches", 40_062, 40_063, [40_064, 40_065]],
  ["$let", 16_874, 16_875, [16_876, 16_877]],
  ["$map", 16_878, 16_879, [16_880, 16_882]],
  ["$filter", 28_646, 28_647, [28_648, 28_650]],
  ["$reduce", 40_075, 40_076, [40_077, 40_078, 40_079]],
  ["$zip", 34_460, 34_464, 34_465],
  ["$sortArray", 2_942_500, 2_942_501, [2_942_502, 2_942_503]],
  ["$firstN $lastN", 5_787_801, 5_787_901, [5_787_907, 5_787_906]],
  ["$minN $maxN", 5_787_900, 5_787_901, [5_787_907, 5_787_906]],
  ["$top $bottom $topN $bottomN", 5_788_001, 5_788_002, [5_788_004, 5_788_005, 5_788_003]],
  ["$median", 7_436_201, 40_415, 40_414],
  ["$percentile", 7_436_200, 40_415, 40_414],
  ["$getField", 3_041_704, 3_041_701, [3_041_702, 3_041_703]],
  ["$setField $unsetField", 4_161_100, 4_161_101, [4_161_102, 4_161_109, 4_161_103]],
  ["$trim $ltrim $rtrim", 50_696, 50_694, 50_695],
  ["$replaceOne $replaceAll", 51_751, 51_750, [51_749, 51_748, 51_747]],
  ["$regexMatch $regexFind $regexFindAll", 51_103, 31_024, [31_022, 31_023]],
  [DATE_PARTS, 16_006, 40_535, 40_539],
  ["$dateToParts", 40_524, 40_520, 40_522],
  ["$dateFromParts", 40_519, 40_518, 40_516],
  ["$dateToString", 18_629, 18_534, 18_628],
  ["$dateFromString", 40_540, 40_541, 40_542],
  ["$dateAdd $dateSubtract", 5_166_400, 5_166_401, 5_166_402],
  ["$dateDiff", 5_166_301, 5_166_302, [5_166_303, 5_166_304, 5_166_305]],
  ["$dateTrunc", 5_439_007, 5_439_008, [5_439_009, 5_439_010]],
  ["$bucket", 40_201, 40_197, 40_198],
  ["$bucketAuto", 40_240, 40_245, 40_246],
  ["$sample", 28_745, 28_748, 28_749],
  ["$unwind", 15_981, 28_811, 28_812],
  ["$replaceRoot", 40_229, 40_415, 40_414],
  ["$graphLookup", 9, 40_104, 40_105],
  ["$unionWith $setWindowFields $densify $fill", 9, 40_415, 40_414],
  ["$score $rankFusion $scoreFusion", 9, 40_415, 40_414],
  ["$geoNear", 10_065, 2, 5_860_400],
  ["$out", 16_990, 40_415, 40_414],
  ["$merge $minMaxScaler range", 14, 40_415, 40_414],
];

const CODES: ReadonlyMap<string, ArgumentCodes> = new Map(
  ROWS.flatMap(([names, noObject, unknown, missing]) =>
    names.split(" ").map((name) => [name, { noObject, unknown, missing }] as const),
  ),
);

const FAILED_TO_PARSE: ArgumentCodes = { noObject: 9, unknown: 9, missing: 9 };

export function argumentCodes(name: string): ArgumentCodes {
  return CODES.get(name) ?? FAILED_TO_PARSE;
}
