import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { isApiError } from "./api-error.ts";
import { type Api } from "./api.ts";
import { useApi } from "./session.ts";

export interface Load<T> {
  /** The last result for the present inputs. It stays during a reload, and after a reload has failed. */
  readonly value: T | undefined;
  /** Of the last attempt. */
  readonly error: unknown;
  /** Whether the first attempt, or one that `reload` has asked for, is under way. */
  readonly isLoading: boolean;
  readonly reload: () => void;
  /** Loads again, and resolves when the new value is in place. It rejects if the load fails. */
  readonly refresh: () => Promise<void>;
}

interface Loaded<T> {
  readonly inputs: readonly unknown[];
  readonly round: number;
  readonly value: T | undefined;
  readonly error: unknown;
}

/**
 * Loads a value, and again whenever an input changes. The signal is set when the result is no longer wanted.
 *
 * With `everyMs`, it loads again that long after each answer. It pauses while the tab is hidden, and stops when a right is
 * missing, because each refusal is a record in the audit log.
 *
 * @example
 * ```ts
 * const users = useLoad((api, signal) => api.get<User[]>("/users", { signal }), []);
 * ```
 */
export function useLoad<T>(
  load: (api: Api, signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[],
  { everyMs }: { readonly everyMs?: number | undefined } = {},
): Load<T> {
  const api = useApi();
  const [round, setRound] = useState(0);
  const [loaded, setLoaded] = useState<Loaded<T>>();
  const latest = useRef(load);
  latest.current = load;
  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    const attempt = async (): Promise<boolean> => {
      try {
        const value = await latest.current(api, signal);
        if (!signal.aborted) setLoaded({ inputs, round, value, error: undefined });
        return true;
      } catch (error) {
        if (signal.aborted) return false;
        setLoaded((old) => ({ inputs, round, value: ofInputs(old, inputs)?.value, error }));
        return !isApiError(error, "FORBIDDEN");
      }
    };
    void (async () => {
      while (await attempt()) {
        if (everyMs === undefined || !(await pause(everyMs, signal))) return;
      }
    })();
    return () => stop.abort();
  }, [api, round, everyMs, ...inputs]);
  const reload = useCallback(() => setRound((old) => old + 1), []);
  const refresh = async (): Promise<void> => {
    const value = await latest.current(api, new AbortController().signal);
    setLoaded({ inputs, round, value, error: undefined });
  };
  const present = ofInputs(loaded, inputs);
  return {
    value: present?.value,
    error: present?.error,
    isLoading: present?.round !== round,
    reload,
    refresh,
  };
}

function ofInputs<T>(
  loaded: Loaded<T> | undefined,
  inputs: readonly unknown[],
): Loaded<T> | undefined {
  return loaded?.inputs.every((input, at) => Object.is(input, inputs[at])) ? loaded : undefined;
}

/** Waits for a time, and then until the tab is visible. @returns `false` if the signal is set. */
export async function pause(timeMs: number, signal: AbortSignal): Promise<boolean> {
  await new Promise((resolve) => setTimeout(resolve, timeMs));
  while (document.hidden && !signal.aborted) {
    await new Promise((resolve) =>
      document.addEventListener("visibilitychange", resolve, { once: true }),
    );
  }
  return !signal.aborted;
}
