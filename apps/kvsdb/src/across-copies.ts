/**
 * `instanceof` for values that another copy of this package has made. A bundler may give each route its own copy, and all of
 * them share the database of the copy that has opened it.
 *
 * The package's own code recognises such values by their `_bsontype`, as it does those of `bson`. That is not enough for
 * `instanceof`, since the classes of `bson` have other members. So each prototype gets a mark that all copies know. Servers
 * have no other copy, and do not load this module.
 */

/** @param classes By their exported names, which a minifier leaves alone. */
export function recogniseAcrossCopies(
  classes: Readonly<Record<string, { readonly prototype: object }>>,
): void {
  for (const [name, valueClass] of Object.entries(classes)) {
    const mark = Symbol.for(`kvsdb.${name}`);
    // Several bundles of one process can hold this module and share the classes.
    if (Object.hasOwn(valueClass.prototype, mark)) continue;
    Object.defineProperty(valueClass.prototype, mark, { value: true });
    Object.defineProperty(valueClass, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        // A program's subclass inherits this method, and must not take its parent's instances for its own.
        if (this !== valueClass) return Function.prototype[Symbol.hasInstance].call(this, value);
        return typeof value === "object" && value !== null && mark in value;
      },
    });
  }
}
