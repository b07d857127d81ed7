export {
  BUCKET_POINTS_MAX,
  Bucket,
  type FieldSummary,
  type FieldValues,
  type PointSelection,
  encodeBucket,
} from "./bucket.ts";
export { type SeriesErrorCode } from "./damage.ts";
export { PointFields } from "./point-fields.ts";
