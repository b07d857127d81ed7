/** For the other packages of KVS. These names may change in any release. */
export {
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
export { readFile, replaceFile } from "./small-files.ts";
