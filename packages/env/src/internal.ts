/** For the other packages of KVS. These names may change in any release. */
export {
  argumentError,
  badArgument,
  isBytes,
  requireArray,
  requireBytes,
  requireFunction,
  requireInteger,
  requireObject,
  requireOneOf,
  requirePath,
} from "./arguments.ts";
export {
  type CallChecks,
  type Check,
  type Checks,
  aBoolean,
  aPositiveNumber,
  aString,
  aSynchronousFunction,
  anIterable,
  definedOptions,
  integerFrom,
  numberFrom,
  objectWith,
  oneOf,
  optional,
  optionsOf,
  satisfying,
  secretObjectWith,
  withChecks,
} from "./call-checks.ts";
export { endable } from "./endable.ts";
export type { CacheGroup } from "./fair-cache.ts";
export { RELEASE } from "./release.ts";
export { readFile, replaceFile } from "./small-files.ts";
export {
  SUBJECT_SHARE,
  SubjectTurns,
  belongsToOwner,
  groupOfOwner,
  subjectOwner,
} from "./subjects.ts";
