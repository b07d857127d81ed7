/**
 * The promises for which the shell waits by itself, and what the code of implicit-await.ts calls while it runs.
 *
 * A promise is *pending* if a call of the database has given it, or a function of the user's that had to wait for such a call.
 * It is a real promise, which throws and asks for `await` when it is used in place of its value.
 *
 * The promise of such a function is also *delayed*: plain JavaScript would have given the function's result in its place. So even
 * code that keeps the promises of the database waits for a delayed one.
 */
import { inspect } from "node:util";
import { CommandFailure } from "../invocation.ts";

type Callback = (...values: unknown[]) => unknown;
/** The list keeps a result that is itself a promise from being waited for. */
type Boxed = Promise<[result: unknown]>;
/** Gives what has to be waited for in place of a result, if anything. */
type WaitFor = (result: unknown) => Boxed | undefined;

/** The member of a delayed promise that has its `Boxed`. */
const BOXED = Symbol("boxed");

/** The methods of arrays that can wait for their callback, each with the answer of the callback that ends it early. */
const VISITS: ReadonlyMap<string, boolean | undefined> = new Map<string, boolean | undefined>([
  ...["forEach", "map", "flatMap", "filter"].map((name) => [name, undefined] as const),
  ...["some", "find", "findIndex", "findLast", "findLastIndex"].map(
    (name) => [name, true] as const,
  ),
  ["every", false],
]);
/** The methods of the language that call a callback at once, and would take a promise for its answer. */
export const CALLBACK_METHODS: ReadonlySet<string> = new Set([
  ...VISITS.keys(),
  ..."reduce reduceRight from sort toSorted replace replaceAll groupBy parse stringify".split(" "),
]);

const ADVICE =
  "this database call returns a promise here; add await before the call to use its value";
const PENDING: object = new Proxy(Object.create(Promise.prototype) as object, {
  get(target, key): unknown {
    if (key === inspect.custom) return () => `[${ADVICE}]`;
    const isUse =
      typeof key === "string"
        ? !(key in target)
        : key === Symbol.toPrimitive || key === Symbol.iterator;
    if (isUse) throw new CommandFailure(ADVICE);
    return Reflect.get(target, key);
  },
});

/** A pending promise with the outcome of `promise`. Its error names the line of the script that has made the call. */
export function pending<T>(promise: Promise<T>): Promise<T> {
  const call = new Error("the call");
  return marked(
    promise.catch((error: unknown) => {
      if (error instanceof Error) error.stack += `\n${call.stack}`;
      throw error;
    }),
  );
}

/** The global `$kvs`. */
export class Waiting {
  /** The result of the latest call. The code reads it before anything else can run. */
  held: unknown;

  hold(result: unknown): boolean {
    this.held = result;
    return isPending(result);
  }

  /** As `hold`, for code that keeps promises. If it is true, `held` is a `Boxed`. */
  holdDelayed(result: unknown): boolean {
    const boxed = ifDelayed(result);
    this.held = boxed ?? result;
    return boxed !== undefined;
  }

  value(result: unknown): unknown {
    return result;
  }

  atOnce(result: unknown): unknown {
    return refusePending(
      result,
      "a constructor, a getter, a setter, a generator, a default value or a method that uses super",
    );
  }

  /** Runs the body of a function. @returns Its result, which is pending from its first wait on. */
  run(steps: Generator, newTarget?: unknown): unknown {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (newTarget !== undefined) this.atOnce(marked(step.value as Promise<unknown>));
    return delayed(finish(steps, step));
  }

  /** What `for … of`, `...` and `Array.from` go through: of a cursor, its results. */
  items(source: unknown): unknown {
    if (typeof source !== "object" || source === null || Symbol.iterator in source) return source;
    return "toArray" in source ? (source as { toArray: Callback }).toArray() : source;
  }

  /** An object whose method of this name stands in for that of `owner`. */
  on(owner: unknown, name: string, keepsPromises: boolean): unknown {
    const method = (owner as Record<string, Callback | undefined> | undefined)?.[name];
    // For `then`: an earlier input may have waited for what this one takes for a promise.
    if (!CALLBACK_METHODS.has(name)) return method === undefined ? Promise.resolve(owner) : owner;
    const source = typeof method === "function" && Function.prototype.toString.call(method);
    if (source !== `function ${name}() { [native code] }`) return owner;
    const waitFor = keepsPromises ? ifDelayed : ifPending;
    const standIn: object = {
      [name](this: unknown, ...values: unknown[]): unknown {
        return callBuiltIn(this === standIn ? owner : this, method!, values, waitFor);
      },
    };
    return standIn;
  }
}

/** V8 quotes the rewritten code in messages such as "… is not a function". */
export function withoutRewriting(message: string): string {
  return message.replaceAll(
    /\$kvs\.\w+(?:\(\.\.\.\)| is not a function or its return value)/g,
    "(…)",
  );
}

async function finish(steps: Generator, first: IteratorResult<unknown>): Boxed {
  let step = first;
  while (step.done !== true) {
    step = await (step.value as Promise<unknown>).then(
      (value) => steps.next(value),
      (error: unknown) => steps.throw(error),
    );
  }
  return [step.value];
}

function callBuiltIn(
  owner: unknown,
  method: Callback,
  values: readonly unknown[],
  waitFor: WaitFor,
): unknown {
  const { name } = method;
  const at = VISITS.has(name) || /^reduce|sort/i.test(name) ? 0 : 1;
  if (typeof values[at] !== "function") return method.call(owner, ...values);
  const [callback, self] = [values[at] as Callback, values[at + 1]];
  if (owner === Array)
    return visit(Array.from(values[0] as unknown[]), [].map as Callback, waitFor, (each, index) =>
      callback.call(self, each, index),
    );
  if (name === "forEach" || (VISITS.has(name) && Array.isArray(owner)))
    return visit(owner, method, waitFor, callback.bind(self));
  function adapted(this: unknown, first: unknown, ...rest: unknown[]): unknown {
    if (!name.startsWith("reduce"))
      return refusePending(callback.call(this, first, ...rest), `the callback of ${name}`);
    const next = waitFor(first)?.then(async ([sum]): Boxed => {
      const answer = callback(sum, ...rest);
      return waitFor(answer) ?? [answer];
    });
    return next === undefined ? callback(first, ...rest) : delayed(next);
  }
  return method.call(owner, ...values.with(at, adapted));
}

/**
 * Calls a method such as `filter`. From the first pending answer on, the calls of its callback are only noted. They are then made
 * one after the other, and the method runs again with their answers.
 */
function visit(owner: unknown, method: Callback, waitFor: WaitFor, callback: Callback): unknown {
  const ending = VISITS.get(method.name);
  const answers: unknown[] = [];
  const later: (() => unknown)[] = [];
  let first: Boxed | undefined;
  const result = method.call(owner, (...values: unknown[]) => {
    if (first !== undefined) later.push(() => callback(...values));
    else {
      const answer = callback(...values);
      first = waitFor(answer);
      if (first === undefined) return (answers[answers.length] = answer);
    }
    return ending === false;
  });
  if (first === undefined) return result;
  const items = Array.isArray(owner) ? owner.slice() : owner;
  const rest = async ([firstAnswer]: [unknown]): Boxed => {
    answers.push(firstAnswer);
    for (const call of later) {
      if (Boolean(answers.at(-1)) === ending) break;
      const answer = call();
      const boxed = waitFor(answer);
      answers.push(boxed === undefined ? answer : (await boxed)[0]);
    }
    let at = 0;
    return [method.call(items, () => answers[at++])];
  };
  return delayed(first.then(rest));
}

function ifPending(result: unknown): Boxed | undefined {
  return isPending(result) ? result.then((value) => [value]) : undefined;
}

function ifDelayed(result: unknown): Boxed | undefined {
  if (!isPending(result) || !(BOXED in result)) return undefined;
  result.catch(() => undefined); // the caller gets the error from the `Boxed`
  return result[BOXED] as Boxed;
}

function delayed(boxed: Boxed): Promise<unknown> {
  const promise = boxed.then(([result]) => result);
  return marked(Object.assign(promise, { [BOXED]: boxed }));
}

function refusePending(result: unknown, place: string): unknown {
  if (!isPending(result)) return result;
  throw new CommandFailure(
    `the shell cannot wait for the database in ${place}; make the call earlier, and store its result in a variable`,
  );
}

function marked<T>(promise: Promise<T>): Promise<T> {
  return Object.setPrototypeOf(promise, PENDING) as Promise<T>;
}

function isPending(value: unknown): value is Promise<unknown> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === PENDING;
}
