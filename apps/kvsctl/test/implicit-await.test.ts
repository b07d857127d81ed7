import { setImmediate } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { Evaluator } from "../src/shell/evaluator.ts";
import { pending } from "../src/shell/pending.ts";

/** Runs inputs, in which `get(x)` is a call of the database that gives `x`, or fails if that is "bad". `log` has its begins and ends. */
async function resultOf(...inputs: string[]): Promise<unknown> {
  const log: string[] = [];
  const answer = async (value: string): Promise<string> => {
    log.push(`<${value}`);
    await setImmediate();
    log.push(">");
    if (value === "bad") throw new Error("failed");
    return value;
  };
  const evaluator = new Evaluator();
  vi.stubGlobal("log", log);
  vi.stubGlobal("get", (value: string) => pending(answer(value)));
  onTestFinished(() => {
    evaluator.close();
    vi.unstubAllGlobals();
  });
  let value: unknown;
  // The block keeps the variables of one test from the others.
  for (const input of inputs) ({ value } = await evaluator.evaluate(`;{${input}\n}`));
  return value instanceof Error ? value.message : value;
}

test.each<[string, unknown]>([
  ["const a = 1\nget(a)\nget(2)\nlog.join('')", "<1><2>"],
  ["`${get(1)}${get({ a: 2 }).a}${typeof[get(3)].at(0)}`", "12number"],
  ["const f = (n) => n < 2 ? get(1) : n * f(n - 1); f(4)", 24],
  ["const f = (a) => ({ a: get(a) }); const { a, b = f(2).a } = f(1); [a, b]", [1, 2]],
  [
    "function f() { try { return get('bad') } catch { return get(2) } finally { get(3) } }; f() + log.length",
    8,
  ],
  [
    "({ a: 1, f(b) { var b = b + 1; return (() => get(this.a) + b + arguments[1])() } }).f(1, 4)",
    7,
  ],
  ["class A { #a = 1; f() { return get(this).#a } }; new A().f() + 1", 2],
  [
    "[get(null)?.a.b().c[0], get({ a: [1] })?.a.map((a) => get(a))[0], null?.a.map(get)]",
    [undefined, 1, undefined],
  ],
  ["[0, 1, 2].map((a) => a && get(a) * 2).flatMap((a) => get([a]))", [0, 2, 4]],
  [
    "[[0, 1, 2].find((a) => get(a)), [1, 0, 2].every((a) => get(a)), log.join('')]",
    [1, false, "<0><1><1><0>"],
  ],
  ["[1, 2, 0].findLastIndex((a) => get(a)) + [1, 2].reduce((sum, a) => sum + get(a), 10)", 14],
  ["new Set([1, 2]).forEach((a) => { get(a) }); log.join('')", "<1><2>"],
  ["Array.from({ length: 2 }, (_, at) => get(at))", [0, 1]],
  ["await 0; const a = get({ b: 1 }), unused = get(2); a.b + get(1) + log.length", 8],
  ["async function f(a) { if (get(a)) return 1; return 2 }; await f(0)", 2],
  ["await Promise.all([0, 1].filter((a) => get(a)))", [1]],
  ["class A { a = 1; f = () => { return get(this.a) + 1 } }; new A().f()", 2],
  ["await 0; [Object.keys(get({ a: 1 })), Array.isArray(get([]))]", [["a"], true]],
  ["await 0; [new Set([1]).has(get(1)), [1].includes(get(1))]", [true, true]],
  ["await 0; const assert = Boolean; assert(get(0))", false],
  ["await 0; function f() { get('bad') }; try { log.push(f()) } catch { 1 }", 1],
  ["await 0; const a = get(0), b = a; b ? 1 : 2", 2],
  ["async function f(a) { await a }; const a = get(0); a ? 1 : 2", 2],
  ["{ const a = get(1); await a }; { const a = get(0); a ? 1 : 2 }", 2],
  ["await 0; function f(a) { return a ? 1 : 2 }; f(get(0))", 2],
  ["await 0; const f = (_, a) => !a, b = get(0); f(1, b)", true],
  ["[0, 1]['filter']((a) => get(a))", [1]],
  ["Array.prototype.filter.call([0, 1], (a) => get(a))", [1]],
  ["[].map.apply([1], [(a) => get(a)])[0] + 1", 2],
])("%s waits", async (code, expected) => {
  expect(await resultOf(code)).toEqual(expected);
});

test.each<[string, unknown]>([
  ["await Promise.all([get(1), ...[2, 3].map((a) => get(a))]); log.join('')", "<1<2<3>>>"],
  ["const a = get(1), b = get(2); await a; await b; log.join('')", "<1<2>>"],
  ["const all = []; all.push(get('bad')); (await Promise.allSettled(all))[0].status", "rejected"],
  ["const all = ['bad'].map((a) => get(a)); Promise.all(all.map((a) => a.catch(() => 1)))", [1]],
  ["const or = (call, b) => call.catch(() => b); const a = get('bad'); or(a, 1)", 1],
  ["get('bad').then(() => 1, () => get(1) + 1)", 2],
  ["async function f() { await get(1) }; f(); void get(2); log.join('')", "<1<2"],
  ["class A { constructor() { this.a = get(1) } }; await new A().a", 1],
  [
    "['b', 'a'].sort((a, b) => a.localeCompare(b)).join('').replace(/a/, (a) => a.repeat(2))",
    "aab",
  ],
  [
    "class A extends Array { constructor() { super(...[1, 2].map((a) => String(a))) } f() { return super.join() } }; new A().f()",
    "1,2",
  ],
  ["function* f(a = Number('1')) { yield String(a) }; [...f(), 1 .toFixed()]", ["1", "1"]],
  ["function f() { 'use strict'; return String(this) }; f()", "undefined"],
  ["function f(a) { [1].map(function () { var a }); return String(a) }; f(3)", "3"],
  ["class A { static { this.f = () => { return String(1) } } }; A.f()", "1"],
  ["await 0; class A { constructor() { get(1); this.a = 2 } }; new A().a", 2],
  ["await 0; function f(a) { get(a); return a }; const b = []; b.push(f(1)); b", [1]],
  ["await 0; let n = 0; const a = [1, 2].map((b) => { n++; get(b); return n }); a", [1, 2]],
  ["await 0; const a = [1, 2].reduce((sum, b) => { get(b); return sum + b }, 0); [a]", [3]],
  [
    "function f(a) { get(1); return get(a) }; const b = ['bad'].map(f); (await Promise.allSettled(b))[0].status",
    "rejected",
  ],
  ["let a; function f() { if (!a) a = get('bad') }; f(); a.catch(() => 1)", 1],
  ["function f(a, n) { return n ? f(a, 0) : a && a.catch(() => 1) }; f(get('bad'), 1)", 1],
  ["await 0; function A() { get(1); this.a = 2 }; new A().a", 2],
  ["await 0; function f() { g() }; `(${f})()`", "(function f() { g() })()"],
  ["await 0; const f = () => { g() }; f.toString()", "() => { g() }"],
  ["await 0; String(() => { g() }) + (() => { h() })", "() => { g() }() => { h() }"],
  ["await Promise.all([].map.call([1, 2], (a) => get(a))); log.join('')", "<1<2>>"],
])("%s means what it does in JavaScript", async (code, expected) => {
  expect(await resultOf(code)).toEqual(expected);
});

test("then takes what an earlier input has waited for", async () => {
  expect(await resultOf("log.kept = get(1)", "log.kept.then((a) => a + 1)")).toBe(2);
});

test.each([
  ["[1, 2].toSorted((a, b) => get(a) - b)", "in the callback of toSorted"],
  ["'a'.replace(/a/, (a) => get(a))", "in the callback of replace"],
  ["[1].values().filter((a) => get(a)).toArray()", "in the callback of filter"],
  ["class A { constructor() { this.a = get(1) } }; new A()", "in a constructor"],
  ["function* f() { yield get(1) }; [...f()]", "a generator"],
  ["({ get a() { return get(0) } }).a ? 1 : 2", "a getter"],
  ["await 0; ((a) => a.b)(get({}))", "add await before the call"],
  ["await 0; const a = [get(1)]; a[0] + 1", "add await before the call"],
])("%s says that it cannot wait", async (code, message) => {
  expect(await resultOf(code)).toContain(message);
});
