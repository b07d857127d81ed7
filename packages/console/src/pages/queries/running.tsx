import { type VNode } from "preact";
import { Button } from "../../ui/button.tsx";

/** Stands in the place of a result while its query runs. */
export function Running({ onStop }: { readonly onStop: () => void }): VNode {
  return (
    <div class="row muted">
      <span class="spinner" /> Running…
      <Button isSmall icon="stop" onClick={onStop}>
        Stop
      </Button>
    </div>
  );
}
