/**
 * Rewrites an input so that it waits for the database without `await`, as mongosh does. Every line keeps its number.
 *
 *     f(x)              $kvs.value($kvs.hold(f(x)) ? await $kvs.held : $kvs.held)
 *     (x) => f(x).y     (x) => { return $kvs.run(function* () { the same, with yield }) }
 *     list.map(g)       $kvs.on(list, "map").map(g)
 *
 * 1. Only the promises that pending.ts has marked are waited for. A function that meets none stays synchronous.
 * 2. An input that has `await`, `async`, `Promise` or `.then` handles promises itself. A call in it is waited for only where the
 *    input shows that the value is wanted, so `Promise.allSettled(list)` and `withTimeout(call)` get their promises. A function
 *    without `async` that had to wait gives its result there too, as it would in plain JavaScript.
 * 3. Where the language allows no wait, as in a constructor, the call throws.
 * 4. In an input that handles promises, a function stays as it is if the input takes its text, as for a worker, or calls it with `new`.
 */
import { type AnyNode, type CallExpression, type MemberExpression, parse } from "acorn";
import { CALLBACK_METHODS } from "./pending.ts";

const PROMISE_METHODS: ReadonlySet<string> = new Set(["then", "catch", "finally"]);
/** These methods give what their callbacks return, which may be meant to be promises. */
const COLLECTING: ReadonlySet<string> = new Set([
  "map",
  "flatMap",
  "from",
  "reduce",
  "reduceRight",
]);
/** These methods ask their callbacks for a yes or no, so nobody expects a promise of them. */
const TESTING = /^(?:filter|some|every|find(?:Last)?(?:Index)?)$/;
/** Functions that have no use for a promise. */
const TAKES_VALUES = /^(?:db|print|printjson|console|toJson|JSON|Math|String|Number|Boolean)\b/;
/** Functions that would answer silently about the promise in place of its value. A list of promises may be meant for them. */
const INSPECTS =
  /^(?:Object\.(?:keys|values|entries|hasOwn)|Array\.isArray|assert(?:\.ok|\.\w*[eE]qual)?)$|\.(?:has|includes|indexOf)$/;
/** Nodes that put values into a list or an object, and those that may take them out. */
const CONTAINING: ReadonlySet<string> = new Set([
  "ArrayExpression",
  "ObjectExpression",
  "Property",
]);
const UNPACKING: ReadonlySet<string> = new Set([
  "MemberExpression",
  "CallExpression",
  "SpreadElement",
]);
/** Nodes that hand a value to other code. */
const PASSING: ReadonlySet<string> = new Set(
  "ReturnStatement ArrowFunctionExpression YieldExpression AssignmentPattern PropertyDefinition".split(
    " ",
  ),
);

type FunctionNode = Extract<AnyNode, { params: unknown }>;

/** What the code around an expression wants of it. It is `unknown` if the expression is only stored or passed on. */
type Wanted = "value" | "promise" | "unknown";

/** Whether a promise would be the result of a call, the value of a variable, or lie within a list or an object. */
type Kind = "call" | "variable" | "within";

/** The function around an expression. */
interface Scope {
  readonly keyword: "await" | "yield" | undefined;
  hasWait?: boolean;
}

/** Code with a syntax error stays as it is, so that V8 reports the error. */
export function withImplicitAwait(code: string): string {
  let program: AnyNode;
  try {
    program = parse(code, {
      ecmaVersion: "latest",
      allowAwaitOutsideFunction: true,
      preserveParens: true,
    });
  } catch {
    return code;
  }
  return new Rewriter(code, program).textOf({ ...program, start: 0 }, { keyword: "await" });
}

class Rewriter {
  readonly #code: string;
  readonly #parents = new Map<AnyNode, AnyNode>();
  /** The names that each block or function declares. */
  readonly #declared = new Map<AnyNode, Set<string>>();
  /** The places that read each variable. This map and the next two have the keys of `#variableOf`. */
  readonly #reads: Map<string, AnyNode[]>;
  readonly #functions = new Map<string, FunctionNode>();
  readonly #uses = new Map<string, readonly Wanted[]>();
  readonly #handlesPromises: boolean;
  /** Rule 4. */
  readonly #unchanged = new Set<AnyNode>();

  constructor(code: string, program: AnyNode) {
    const nodes = nodesIn(program);
    for (const node of nodes) for (const child of childrenOf(node)) this.#parents.set(child, node);
    this.#code = code;
    for (const node of nodes) this.#declare(node);
    for (const node of nodes) {
      const value = node.type === "VariableDeclarator" ? node.init : node;
      if ("id" in node && node.id && value && isFunction(value))
        this.#functions.set(this.#variableOf(node.id), value);
    }
    const reads = nodes.filter((node) => isRead(node, this.#parents.get(node)));
    this.#reads = Map.groupBy(reads, (node) => this.#variableOf(node));
    this.#handlesPromises = this.#reads.has("Promise") || nodes.some(handlesPromise);
    if (this.#handlesPromises) this.#findUnchanged([...reads, ...nodes.filter(isFunction)]);
  }

  #findUnchanged(operands: readonly AnyNode[]): void {
    for (const node of operands) {
      const user = this.#around(node, ({ type }) => type !== "ParenthesizedExpression")!;
      if (needsOriginal(user, node))
        this.#unchanged.add(this.#functions.get(this.#variableOf(node)) ?? node);
    }
  }

  textOf(node: AnyNode, scope: Scope): string {
    if (isFunction(node))
      return this.#unchanged.has(node) ? this.#sourceOf(node) : this.#functionText(node);
    const inner = node.type === "ClassBody" ? { keyword: undefined } : scope;
    let text =
      node.type === "MemberExpression"
        ? this.#memberText(node, scope)
        : this.#joined(node, (child) => this.textOf(child, inner));
    if (node.type === "CallExpression") text = this.#callText(node, text, scope);
    return this.#isIterated(node) ? waiting(`$kvs.items(${text})`, scope) : text;
  }

  #memberText(node: MemberExpression, scope: Scope): string {
    const { object, property, computed } = node;
    const [inner, isAdapted] = [this.textOf(object, scope), this.#isAdapted(node)];
    const keepsPromises = isAdapted && this.#wantedOfCallback(node) === "unknown";
    const owner = isAdapted ? ` $kvs.on(${inner}, "${nameOf(node)}", ${keepsPromises})` : inner;
    const lines = this.#code.slice(object.end, property.start).replaceAll(/./g, "");
    // A call around `a?.b()` ends the optional chain, so the rest begins another.
    const isCut = (isAdapted || object.type === "CallExpression") && isOptional(object);
    const link = node.optional || isCut ? "?." : computed ? "" : " .";
    const name = this.textOf(property, scope) + this.#code.slice(property.end, node.end);
    return `${owner}${lines}${link}${computed ? "[" : ""}${name}`;
  }

  #functionText(node: FunctionNode): string {
    const { body } = node;
    const inner = nodesIn(body);
    const parent = this.#parents.get(node)!;
    const isImmediate = "kind" in parent && ["get", "set", "constructor"].includes(parent.kind);
    // A generator within the function would not see its `super` and `new.target`.
    const canYield =
      !node.generator &&
      !isImmediate &&
      !inner.some(({ type }) => type === "Super" || type === "MetaProperty");
    const scope: Scope = { keyword: node.async ? "await" : canYield ? "yield" : undefined };
    let text = this.textOf(body, scope);
    if (scope.keyword === "yield" && scope.hasWait === true) text = asGenerator(node, text);
    return this.#joined(node, (child) =>
      child === body ? text : this.textOf(child, { keyword: undefined }),
    );
  }

  #callText(call: CallExpression, text: string, scope: Scope): string {
    const { keyword } = scope;
    const parent = this.#parents.get(call)!;
    if (parent.type === "CallExpression" && parent.callee === call) return text;
    // The caller of `(x) => f(x)` waits, which spares such a function the cost of a generator.
    if (parent.type === "ArrowFunctionExpression") return text;
    const isDropped = parent.type === "ExpressionStatement";
    if (keyword === undefined && isDropped && this.#handlesPromises) return text;
    const wanted = this.#wantedOf(call);
    if (wanted === "value") return waiting(text, scope);
    if (wanted === "promise" || keyword === undefined) return text;
    scope.hasWait = true;
    return ` $kvs.value($kvs.holdDelayed(${text}) ? (${keyword} $kvs.held)[0] : $kvs.held)`;
  }

  #isIterated(node: AnyNode): boolean {
    const parent = this.#parents.get(node);
    if (parent?.type === "CallExpression")
      return (
        parent.arguments[0] === node &&
        node.type !== "SpreadElement" &&
        this.#sourceOf(parent.callee) === "Array.from"
      );
    if (parent?.type === "ForOfStatement") return parent.right === node && !parent.await;
    return (
      parent?.type === "SpreadElement" && this.#parents.get(parent)?.type !== "ObjectExpression"
    );
  }

  /** Whether a member is a method that is called through `$kvs.on`. */
  #isAdapted(member: MemberExpression): boolean {
    const [call, name] = [this.#callOf(member), nameOf(member)];
    if (call === undefined || member.object.type === "Super") return false;
    if (PROMISE_METHODS.has(name)) return !isOptional(call);
    return CALLBACK_METHODS.has(name) && this.#wantedOfCallback(member) !== "promise";
  }

  /** What the call of a method wants of the answers of its callback. */
  #wantedOfCallback(method: MemberExpression): Wanted {
    return COLLECTING.has(nameOf(method)) ? this.#wantedOf(this.#callOf(method)!) : "value";
  }

  /** The call of a method, also one through `call` or `apply`. */
  #callOf(method: AnyNode): CallExpression | undefined {
    const parent = this.#parents.get(method)!;
    if (isIndirect(parent)) return this.#callOf(parent);
    return parent.type === "CallExpression" && parent.callee === method ? parent : undefined;
  }

  /** Rule 2. */
  #wantedOf(call: CallExpression): Wanted {
    const name = nameOf(isIndirect(call.callee) ? call.callee.object : call.callee);
    if (!this.#handlesPromises || TESTING.test(name)) return "value";
    return this.#wantedAt(call, COLLECTING.has(name) ? "within" : "call");
  }

  #wantedAt(node: AnyNode, kind: Kind): Wanted {
    const parent = this.#parents.get(node)!;
    if (takesPromise(parent)) return "promise";
    if (givesOn(parent, node)) return this.#wantedAt(parent, kind);
    if (CONTAINING.has(parent.type)) return this.#wantedAt(parent, "within");
    if ("arguments" in parent && parent.callee !== node) return this.#wantedBy(parent, node, kind);
    const target = targetOf(parent, kind);
    if (target !== undefined) return this.#wantedIn(target, kind);
    if (kind === "within" && UNPACKING.has(parent.type)) return this.#wantedAt(parent, kind);
    return PASSING.has(parent.type) ? "unknown" : "value";
  }

  /** What a call wants of one of its arguments. */
  #wantedBy(call: { callee: AnyNode; arguments: AnyNode[] }, given: AnyNode, kind: Kind): Wanted {
    const callee = this.#sourceOf(call.callee);
    if (callee.startsWith("Promise.")) return "promise";
    if (TAKES_VALUES.test(callee)) return "value";
    if (kind === "within") return "unknown";
    if (INSPECTS.test(callee)) return "value";
    if (call.arguments.some(({ type }) => type === "SpreadElement")) return "unknown";
    const own = this.#functions.get(this.#variableOf(call.callee));
    const parameter = own?.params[call.arguments.indexOf(given)];
    return parameter?.type === "Identifier" ? this.#wantedIn(parameter, "variable") : "unknown";
  }

  /**
   * A variable holds a promise if it is once used as one, or is only passed on. A parameter or a second variable asks for the value
   * only if all its uses do, because `(job) => job && jobs.push(job)` may be meant for promises.
   */
  #wantedIn(target: AnyNode, kind: Kind): Wanted {
    if (kind === "within" || target.type === "MemberExpression") return "unknown";
    if (target.type !== "Identifier") return "value";
    const uses = this.#usesOf(this.#variableOf(target));
    if (uses.includes("promise")) return "promise";
    if (kind === "call") return uses.length === 0 || uses.includes("value") ? "value" : "unknown";
    return uses.length === 0 || uses.includes("unknown") ? "unknown" : "value";
  }

  #usesOf(variable: string): readonly Wanted[] {
    const known = this.#uses.get(variable);
    if (known !== undefined) return known;
    this.#uses.set(variable, ["unknown"]); // a function may pass its parameter to itself
    const uses = (this.#reads.get(variable) ?? []).map((read) => this.#wantedAt(read, "variable"));
    this.#uses.set(variable, uses);
    return uses;
  }

  #declare(node: AnyNode): void {
    const add = (owner: AnyNode | undefined, patterns: readonly AnyNode[]): void => {
      if (owner === undefined) return;
      const names = this.#declared.get(owner) ?? new Set<string>();
      for (const name of patterns.flatMap(namesIn)) names.add(name);
      this.#declared.set(owner, names);
    };
    if (isFunction(node)) add(node, node.params);
    if (node.type === "FunctionDeclaration") add(this.#around(node, isFunction), [node.id!]);
    if (node.type !== "VariableDeclaration") return;
    const patterns = node.declarations.map(({ id }) => id);
    if (node.kind === "var") add(this.#around(node, isFunction), patterns);
    else
      add(
        this.#around(node, ({ type }) => type !== "SwitchCase"),
        patterns,
      );
  }

  /** A text that two names share only if they mean the same variable. For a global it is the name. */
  #variableOf(node: AnyNode): string {
    const name = this.#sourceOf(node);
    const owner = this.#around(node, (each) => this.#declared.get(each)?.has(name) === true);
    return owner === undefined ? name : `${name} ${owner.type} ${owner.start}`;
  }

  /** The innermost node around this one that passes a test. */
  #around(node: AnyNode, test: (node: AnyNode) => boolean): AnyNode | undefined {
    const parent = this.#parents.get(node);
    return parent === undefined || test(parent) ? parent : this.#around(parent, test);
  }

  /** The source of a node, with other texts for its children. */
  #joined(node: AnyNode, textOf: (child: AnyNode) => string): string {
    let [text, at] = ["", node.start];
    for (const child of childrenOf(node)) {
      text += this.#code.slice(at, child.start) + textOf(child);
      at = child.end;
    }
    return text + this.#code.slice(at, node.end);
  }

  #sourceOf({ start, end }: AnyNode): string {
    return this.#code.slice(start, end);
  }
}

/** The body of a function that may have to wait, from its text with `yield`. */
function asGenerator(node: FunctionNode, text: string): string {
  const inner = nodesIn(node.body);
  // A `var` with the name of a parameter begins with the value of that.
  const declared = inner.flatMap((each) =>
    each.type === "VariableDeclaration" && each.kind === "var"
      ? each.declarations.flatMap(({ id }) => namesIn(id))
      : [],
  );
  const shared = node.params
    .flatMap(namesIn)
    .filter((name) => declared.includes(name))
    .join();
  const [saved, restored] =
    shared === "" ? ["", ""] : [`const $kvsGiven = [${shared}];`, `var [${shared}] = $kvsGiven;`];
  const statements = node.expression ? `return ${text}` : text.slice(1, -1);
  const self = inner.some(({ type }) => type === "ThisExpression") ? "this" : "undefined";
  // The name is a syntax error in an arrow function of a class's field, so only a function that has it gets it.
  const given = usesArguments(node.body) ? 'typeof arguments === "object" ? arguments : []' : "[]";
  const steps = `function* () {${restored}${statements}}.apply(${self}, ${given})`;
  const target = node.type === "ArrowFunctionExpression" ? "" : ", new.target";
  const directive = /^\s*(["'])use strict\1/.test(statements) ? '"use strict";' : "";
  return `{${directive}${saved}return $kvs.run(${steps}${target})}`;
}

function usesArguments(node: AnyNode, parent?: AnyNode): boolean {
  if (node.type === "Identifier") return node.name === "arguments" && isRead(node, parent);
  if (isFunction(node) && node.type !== "ArrowFunctionExpression") return false;
  return childrenOf(node).some((child) => usesArguments(child, node));
}

/** The text begins with a name, because a bracket would continue a line before it that has no semicolon. */
function waiting(text: string, scope: Scope): string {
  if (scope.keyword === undefined) return ` $kvs.atOnce(${text})`;
  scope.hasWait = true;
  return ` $kvs.value($kvs.hold(${text}) ? ${scope.keyword} $kvs.held : $kvs.held)`;
}

function handlesPromise(node: AnyNode): boolean {
  if (isFunction(node)) return node.async;
  if (node.type === "ForOfStatement") return node.await;
  return node.type === "AwaitExpression" || PROMISE_METHODS.has(nameOf(node));
}

function takesPromise(node: AnyNode): boolean {
  if (node.type === "UnaryExpression") return node.operator === "void";
  return node.type === "AwaitExpression" || PROMISE_METHODS.has(nameOf(node));
}

function isIndirect(callee: AnyNode): callee is MemberExpression {
  return ["call", "apply"].includes(nameOf(callee));
}

/** Whether `user` takes the text of a function, or constructs with it. */
function needsOriginal(user: AnyNode, operand: AnyNode): boolean {
  if (user.type === "NewExpression") return operand.end <= user.callee.end;
  if (user.type === "BinaryExpression") return user.operator === "+";
  if (user.type === "CallExpression")
    return user.callee.type === "Identifier" && user.callee.name === "String";
  return user.type === "TemplateLiteral" || nameOf(user) === "toString";
}

function isFunction(node: AnyNode): node is Extract<AnyNode, { params: unknown }> {
  return "params" in node;
}

/** Where a node stores a promise, if it does. */
function targetOf(node: AnyNode, kind: Kind): AnyNode | undefined {
  if (node.type === "VariableDeclarator") return node.id;
  if (node.type === "ForOfStatement" && kind === "within") return node.left;
  const isStore =
    node.type === "AssignmentExpression" && /^(?:\?\?|\|\||&&)?=$/.test(node.operator);
  return isStore ? node.left : undefined;
}

/** Whether the value of `parent` is that of its child, which it does not look at. */
function givesOn(parent: AnyNode, child: AnyNode): boolean {
  if (parent.type === "ConditionalExpression") return parent.test !== child;
  if (parent.type === "LogicalExpression") return parent.right === child;
  if (parent.type === "SequenceExpression") return parent.expressions.at(-1) === child;
  return parent.type === "ParenthesizedExpression" || parent.type === "ChainExpression";
}

function isRead(node: AnyNode, parent: AnyNode | undefined): boolean {
  if (node.type !== "Identifier" || parent === undefined) return false;
  if (parent.type === "MemberExpression") return parent.object === node || parent.computed;
  if (parent.type === "AssignmentExpression") return parent.right === node;
  if (parent.type === "VariableDeclarator") return parent.init === node;
  if (parent.type === "Property") return parent.value === node;
  return !isFunction(parent) || parent.body === node;
}

function isOptional(node: AnyNode): boolean {
  if (node.type === "MemberExpression") return node.optional || isOptional(node.object);
  return node.type === "CallExpression" && (node.optional || isOptional(node.callee));
}

/** The `b` of `a.b` or `a["b"]`; empty for any other node. */
function nameOf(node: AnyNode): string {
  if (node.type !== "MemberExpression") return "";
  const { property, computed } = node;
  if (property.type === "Literal") return String(property.value);
  return !computed && property.type === "Identifier" ? property.name : "";
}

/** The variables that a pattern declares. */
function namesIn(pattern: AnyNode): string[] {
  if (pattern.type === "Identifier") return [pattern.name];
  if (pattern.type === "AssignmentPattern") return namesIn(pattern.left);
  return pattern.type === "Property"
    ? namesIn(pattern.value)
    : childrenOf(pattern).flatMap(namesIn);
}

function nodesIn(root: AnyNode): AnyNode[] {
  const nodes = [root];
  for (const node of nodes) for (const child of childrenOf(node)) nodes.push(child);
  return nodes;
}

/** In the order of the source. */
function childrenOf(node: AnyNode): AnyNode[] {
  if (node.type === "Property" && node.shorthand) return [node.value];
  return (Object.values(node).flat() as (AnyNode | null)[])
    .filter((member): member is AnyNode => typeof member?.type === "string")
    .toSorted((a, b) => a.start - b.start);
}
