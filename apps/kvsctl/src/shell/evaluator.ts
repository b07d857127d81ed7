/**
 * Runs JavaScript as the console of a browser does, in V8's mode for prompts: `await` works at the top level, a `const` may be
 * declared again, and the value of the last statement is the result. Only the inspector offers that mode, and it opens no port
 * for this. The code runs in the process's own context, so its `Date` and `RegExp` are those that the library knows.
 */
import { type Runtime, Session } from "node:inspector";
import { Script, createContext } from "node:vm";
import { withImplicitAwait } from "./implicit-await.ts";
import { Waiting } from "./pending.ts";

/** The name of the code in stack traces. */
const SOURCE_URL = "kvsctl-input";
/** The name of the global through which a value comes back from the inspector, which itself only describes values. */
const RESULT = "kvsctl.result";

/** A promise is a value like any other here. `line` is where a thrown error has its cause, from 1. */
export type Outcome =
  | { readonly type: "value"; readonly value: unknown }
  | { readonly type: "thrown"; readonly value: unknown; readonly line: number | undefined };

export class Evaluator {
  readonly #session = new Session();
  readonly #breakable = createContext({ run: undefined });
  readonly #call = new Script("run()");

  constructor() {
    this.#session.connect();
    // It stays after `close`, because a timer of the user's may still run.
    Object.defineProperty(globalThis, "$kvs", { value: new Waiting(), configurable: true });
  }

  /** @throws {Error} `ERR_SCRIPT_EXECUTION_INTERRUPTED` after a SIGINT that came before the code's first wait. */
  evaluate(code: string): Promise<Outcome> {
    // As a statement, `{ a: 1 }` would be a block with a label.
    const isObject = /^\s*\{[^]*\}\s*$/.test(code) && problemOf(`(${code})`) === undefined;
    const expression = `${withImplicitAwait(isObject ? `(${code})` : code)}\n//# sourceURL=${SOURCE_URL}`;
    const { promise, resolve, reject } = Promise.withResolvers<Runtime.EvaluateReturnType>();
    const parameters = { expression, replMode: true, objectGroup: SOURCE_URL };
    this.#breakable["run"] = (): void =>
      this.#session.post("Runtime.evaluate", parameters, (error, answer) =>
        error === null ? resolve(answer as Runtime.EvaluateReturnType) : reject(error),
      );
    promise.catch(() => undefined); // a SIGINT rejects it, too
    this.#call.runInContext(this.#breakable, { breakOnSigint: true });
    return promise.then(({ result, exceptionDetails }): Outcome => {
      const value = this.#valueOf(result);
      if (exceptionDetails === undefined) return { type: "value", value };
      const isSyntax = value instanceof SyntaxError;
      const line = lineOf(value) ?? (isSyntax ? exceptionDetails.lineNumber + 1 : undefined);
      return { type: "thrown", value, line };
    });
  }

  /** The names of all globals, also of those that `let` and `const` have declared. */
  globalNames(): string[] {
    const names = Object.getOwnPropertyNames(globalThis);
    this.#session.post("Runtime.globalLexicalScopeNames", {}, (error, answer) => {
      if (error === null) names.push(...answer.names);
    });
    return names;
  }

  close(): void {
    this.#session.disconnect();
  }

  /** Calls that wait for nothing are answered before `post` returns. */
  #valueOf({ objectId, unserializableValue: text, type, value }: Runtime.RemoteObject): unknown {
    if (text !== undefined) return type === "bigint" ? BigInt(text.slice(0, -1)) : Number(text);
    if (objectId === undefined) return value;
    const functionDeclaration = `function () { "use strict"; globalThis["${RESULT}"] = this; }`;
    this.#session.post("Runtime.callFunctionOn", { objectId, functionDeclaration });
    this.#session.post("Runtime.releaseObject", { objectId });
    const found: unknown = Reflect.get(globalThis, RESULT);
    Reflect.deleteProperty(globalThis, RESULT);
    return found;
  }
}

/** The line of evaluated code that an error's stack names. */
export function lineOf(error: unknown): number | undefined {
  const stack = error instanceof Error ? error.stack : undefined;
  const line = new RegExp(`${SOURCE_URL}:(\\d+)`).exec(stack ?? "")?.[1];
  return line === undefined ? undefined : Number(line);
}

/** Whether code is no program yet, but further lines could make it one. */
export function isIncomplete(code: string): boolean {
  if (problemOf(`{${code}\n}`) === undefined || problemOf(`(${code})`) === undefined) return false;
  // V8 names the end of the input only where any token could follow, and not within `f(a`, a template or a comment.
  const endings = ["", ",", "`", "*/"];
  return [`{${code}\n`, `(${code}\n`].some(
    (begun) =>
      problemOf(begun) !== undefined && // or else the code has a closing bracket too many
      endings.some((ending) => /end of input/.test(problemOf(begun + ending) ?? "")),
  );
}

/** The syntax error in the body of an asynchronous function, which is compiled and never run. */
function problemOf(body: string): string | undefined {
  try {
    void new Script(`async () => ${body}`);
    return undefined;
  } catch (error) {
    return (error as SyntaxError).message;
  }
}
