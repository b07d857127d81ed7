import { type ComponentChildren, type VNode } from "preact";
import { type Load } from "../api/use-load.ts";
import { ErrorNotice } from "./notice.tsx";

export interface LoadedProps<T> {
  readonly load: Load<T>;
  readonly children: (value: T) => ComponentChildren;
}

/** Shows a spinner, an error or the value. After a reload has failed, it shows the error above the last value. */
export function Loaded<T>({ load: { value, error, isLoading }, children }: LoadedProps<T>): VNode {
  return (
    <>
      <ErrorNotice error={error} />
      {error !== undefined && value !== undefined && (
        <p class="muted">What follows was loaded earlier, and may be out of date.</p>
      )}
      {value === undefined ? isLoading && <Loading /> : children(value)}
    </>
  );
}

export function Loading(): VNode {
  return (
    <div class="loading">
      <span class="spinner" /> Loading…
    </div>
  );
}
