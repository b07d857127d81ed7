/**
 * A base class for classes with many private fields. It prevents V8 from switching their instances
 * to dictionary mode, which is up to twice as slow. It has no members.
 *
 * When V8 creates the seventh instance of a class, it drops the field slots that no live object
 * layout uses. Right after a garbage collection, that may be all of them. So each class gets a
 * placeholder instance, which uses all the slots and holds no data.
 *
 * Decision, with the measured gain: docs/decisions/0107-objects-keep-their-layout.md.
 */
// oxlint-disable-next-line typescript/no-extraneous-class -- only a base class can make an object without the fields of its class
export abstract class ManyFields {
  constructor() {
    if (!PLACEHOLDERS.has(new.target)) keepPlaceholder(new.target);
  }
}

/** Shared by the whole process, as the layouts are. No result depends on it. */
const PLACEHOLDERS = new WeakMap<object, object | undefined>();
/** More than any class has. Fields that are defined by name stay fast up to 128. */
const PLACEHOLDER_FIELDS = 64;

function keepPlaceholder(type: typeof ManyFields): void {
  PLACEHOLDERS.set(type, undefined); // the constructor runs for the placeholder too
  const placeholder: object = Reflect.construct(ManyFields, [], type);
  for (let field = 0; field < PLACEHOLDER_FIELDS; field++) {
    Object.defineProperty(placeholder, `field${field}`, { value: 0 });
  }
  PLACEHOLDERS.set(type, placeholder);
}
