export {
  Bucket,
  type FieldSummary,
  type FieldValues,
  type PointSelection,
  encodeBucket,
} from "./bucket.ts";
export { type SeriesErrorCode } from "./damage.ts";
