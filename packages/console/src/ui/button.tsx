import { type ButtonHTMLAttributes, type VNode } from "preact";
import { Icon, type IconName } from "./icon.tsx";

export interface ButtonProps extends Omit<ButtonHTMLAttributes, "class"> {
  readonly kind?: "plain" | "primary" | "danger" | "quiet";
  readonly class?: string;
  readonly icon?: IconName;
  /** Its name for screen readers, and its tooltip. A button with only an icon needs one. */
  readonly label?: string;
  readonly isSmall?: boolean;
  /** Shows a spinner. The button stays enabled, because a disabled one would lose the focus. */
  readonly isBusy?: boolean;
}

export function Button(props: ButtonProps): VNode {
  const {
    kind = "plain",
    class: more = "",
    icon,
    label,
    isSmall,
    isBusy,
    children,
    ...rest
  } = props;
  const shape = `${isSmall === true ? "small" : ""} ${children === undefined ? "square" : ""}`;
  return (
    <button
      type="button"
      class={`button ${kind} ${shape} ${more}`}
      aria-label={label}
      title={label}
      aria-busy={isBusy}
      {...rest}
    >
      {isBusy === true ? <span class="spinner" /> : icon && <Icon name={icon} />}
      {children}
    </button>
  );
}
