import { type ClusterStatus } from "@kvs/protocol";

/** Returns the field `copy` of a status, or no field if nothing is being copied. */
export function copyStatus(
  progress: { readonly copiedBytes: number; readonly totalBytes?: number | undefined } | undefined,
): Pick<ClusterStatus, "copy"> {
  if (progress === undefined) return {};
  const { copiedBytes, totalBytes } = progress;
  return { copy: { copiedBytes, ...(totalBytes !== undefined && { totalBytes }) } };
}
