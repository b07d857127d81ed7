import { type CancelSignal, CancelSource } from "./cancel-signal.ts";

/**
 * Starts a generator that its consumer can end while `next()` is waiting.
 *
 * A plain async generator queues `return()` and `throw()` behind a pending `next()`, so one that
 * waits for an event that never comes would run for ever. `Readable.from` and GraphQL servers end
 * a subscription in exactly this way.
 *
 * @param start Creates the generator. Its signal is cancelled by `return()` and `throw()`, and the
 *   generator must then stop waiting and finish.
 */
export function endable<T>(
  start: (ended: CancelSignal) => AsyncGenerator<T, void, undefined>,
): AsyncGenerator<T, void, undefined> {
  const ending = new CancelSource();
  const generator = start(ending.signal);
  const finish = generator.return.bind(generator);
  const fail = generator.throw.bind(generator);
  generator.return = (value) => {
    ending.cancel();
    return finish(value);
  };
  generator.throw = (error) => {
    ending.cancel();
    return fail(error);
  };
  return generator;
}
