export {
  type ListOptions,
  type ListedObject,
  type ObjectStore,
  type TargetCallOptions,
  type TargetErrorCode,
  readObject,
} from "../src/object-store.ts";
