import { type ComponentChildren, type InputHTMLAttributes, type VNode } from "preact";
import { useId } from "preact/hooks";

interface FieldProps<T> {
  readonly label: string;
  /** Whether only screen readers get the label, as in a toolbar. */
  readonly isLabelHidden?: boolean;
  readonly hint?: ComponentChildren;
  readonly value: T;
  readonly onValue: (value: T) => void;
  readonly disabled?: boolean;
}

export interface TextFieldProps extends FieldProps<string> {
  readonly type?: "text" | "password" | "search" | "number" | "date" | "datetime-local";
  readonly placeholder?: string;
  readonly required?: boolean;
  /** Within a dialog, the field that gets the focus. Default: the first one. */
  readonly autofocus?: boolean;
  readonly autocomplete?: string;
}

export function TextField(props: TextFieldProps): VNode {
  const { label, isLabelHidden, hint, onValue, ...rest } = props;
  const id = useId();
  return (
    <Labelled id={id} label={label} isLabelHidden={isLabelHidden} hint={hint}>
      <input
        id={id}
        aria-describedby={hint === undefined ? undefined : `${id}-hint`}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        onInput={(event) => onValue(event.currentTarget.value)}
        {...(rest as InputHTMLAttributes)}
      />
    </Labelled>
  );
}

export interface SelectFieldProps<T extends string> extends FieldProps<T> {
  /** Values that are their own titles, or pairs. */
  readonly options: readonly (T | { readonly value: T; readonly title: string })[];
}

export function SelectField<T extends string>(props: SelectFieldProps<T>): VNode {
  const { label, isLabelHidden, hint, onValue, options, ...rest } = props;
  const id = useId();
  const pairs = options.map((each) =>
    typeof each === "string" ? { value: each, title: each } : each,
  );
  return (
    <Labelled id={id} label={label} isLabelHidden={isLabelHidden} hint={hint}>
      <select
        id={id}
        aria-describedby={hint === undefined ? undefined : `${id}-hint`}
        onChange={(event) => onValue(event.currentTarget.value as T)}
        {...rest}
      >
        {pairs.map(({ value, title }) => (
          <option key={value} value={value}>
            {title}
          </option>
        ))}
      </select>
    </Labelled>
  );
}

export function CheckField(props: Omit<FieldProps<boolean>, "isLabelHidden">): VNode {
  const { label, hint, value, onValue, disabled } = props;
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={value}
        disabled={disabled}
        onChange={(event) => onValue(event.currentTarget.checked)}
      />
      <span>
        {label} {hint !== undefined && <small>{hint}</small>}
      </span>
    </label>
  );
}

function Labelled(props: {
  id: string;
  label: string;
  isLabelHidden: boolean | undefined;
  hint: ComponentChildren;
  children: ComponentChildren;
}): VNode {
  return (
    <div class="field">
      <label for={props.id} class={props.isLabelHidden === true ? "unseen" : undefined}>
        {props.label}
      </label>
      {props.children}
      {props.hint !== undefined && <small id={`${props.id}-hint`}>{props.hint}</small>}
    </div>
  );
}
