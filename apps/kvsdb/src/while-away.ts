import type { KvsError } from "@kvs/env";

const RETRY_MS = 1000;

/** Runs a live query, and begins it again as long as it fails because no server answers. `onError` gets each failure. */
export async function retryWhileAway(
  follow: () => Promise<void>,
  signal: AbortSignal,
  onError: (error: Error) => void,
): Promise<void> {
  while (!signal.aborted) {
    try {
      return await follow();
    } catch (error) {
      if (signal.aborted) return;
      onError(error as Error);
      if (!isAway(error)) return;
      await pause(signal);
    }
  }
}

function pause(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, RETRY_MS);
    signal.addEventListener("abort", end);
  });
}

export function isAway(error: unknown): boolean {
  const { retryable, code } = error as Partial<KvsError>;
  return retryable === true || code === "DEADLINE_EXCEEDED";
}
