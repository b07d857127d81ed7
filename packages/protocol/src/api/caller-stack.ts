/**
 * Puts the application's functions into the stack of a failed call.
 *
 * A failure is usually found in a later turn, by code that serves many callers, so its stack has only frames of KVS.
 * Recording a stack at each call would cost more than a get. But V8 can follow a promise to the async functions that await
 * it (https://v8.dev/docs/stack-trace-api, "Async stack traces"). So the stack is taken again on the failure's way back,
 * at a place from which only such promises lead to the caller.
 *
 * Bun's engine follows only `await`, and loses the caller at each `catch` of a promise and at each promise that an async
 * function returns. So in Bun a call whose answer has to wait does record its stack.
 */
import { type ErrorDetails, KvsError } from "@kvs/env";
import { withoutData } from "../base/plain-errors.ts";
import type { Executor, CallerContext } from "../executors/executor.ts";
import type { AnswerTo, DataRequest } from "../requests/requests.ts";

/** Only Bun has this global. The build for browsers defines it as absent, and so drops the code for Bun. */
declare const Bun: unknown;

/** Marks an error whose stack belongs to one caller. */
const HAS_CALLER = Symbol("hasCaller");

/**
 * The error with the stack of this place. Throw it from a `catch` of an async function that the application awaits. The
 * stack of any other error than a `KvsError` shows where a bug is, and stays. Every error leaves the API
 * here, so this also removes stored values from its details.
 *
 * @param above The stack begins with the caller of this function.
 */
export function withCallerStack(error: unknown, above: unknown = withCallerStack): unknown {
  if (!(error instanceof KvsError)) return error;
  // One error can fail many calls, as when a connection breaks. All but the first get a copy.
  const details = withoutData(error.details);
  const own = HAS_CALLER in error || details !== error.details ? copyOf(error, details) : error;
  Reflect.defineProperty(own, HAS_CALLER, { value: true });
  const v8 = Error as { captureStackTrace?(target: object, above: unknown): void };
  if (Object.isExtensible(own)) v8.captureStackTrace?.(own, above);
  return own;
}

function copyOf(error: KvsError, details: ErrorDetails): KvsError {
  const { stack: _stack, ...members } = Object.getOwnPropertyDescriptors(error);
  const copy = Object.setPrototypeOf(new Error(), Object.getPrototypeOf(error) as object);
  return Object.defineProperties(copy as KvsError, {
    ...members,
    details: { ...members.details, value: details },
  });
}

/**
 * An executor whose failures have the stack of the caller. An answer that has to wait costs one more promise; the calls of
 * keys save even that with a `catch` of their own.
 */
export class CallerStackExecutor implements Executor {
  readonly #inner: Executor;

  constructor(inner: Executor) {
    this.#inner = inner;
  }

  execute<R extends DataRequest>(
    request: R,
    context: CallerContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    try {
      const answer = this.#inner.execute(request, context);
      if (!(answer instanceof Promise)) return answer;
      if (typeof Bun !== "undefined") return answer.catch(rejectWithStackOf(new Error()));
      return answer.catch(rejectWithCallerStack);
    } catch (error) {
      throw withCallerStack(error);
    }
  }
}

/** A handler for `catch` of a promise that the application awaits. */
export async function rejectWithCallerStack(error: unknown): Promise<never> {
  // A returned promise is linked to the promise of its function by a later microtask. The second wait ends after that link.
  await Promise.resolve();
  await Promise.resolve();
  throw withCallerStack(error, rejectWithCallerStack);
}

/** A handler for `catch` that gives the error the frames of `call`. They are formatted only if the call fails. */
function rejectWithStackOf(call: Error): (error: unknown) => never {
  return (error) => {
    const own = withCallerStack(error);
    if (own instanceof KvsError) {
      const frames = call.stack?.replace(/^.*/, "") ?? "";
      Reflect.set(own, "stack", String(own) + frames);
    }
    throw own;
  };
}
