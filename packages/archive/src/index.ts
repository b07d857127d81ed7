export {
  type ListOptions,
  type ListedObject,
  type ObjectStore,
  type TargetCallOptions,
  type TargetErrorCode,
  readObject,
} from "./object-store.ts";
