import { type ComponentChildren, type VNode } from "preact";
import { useEffect, useId } from "preact/hooks";

export interface PageProps {
  /** Its heading, and the title of the browser's tab. */
  readonly title: string;
  /** The links that lead to it, made by `hrefOf`. */
  readonly parents?: readonly { readonly title: string; readonly href: string }[];
  readonly description?: ComponentChildren;
  /** Buttons beside the heading. */
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** The outside of every page. Its children stand below each other, with a gap. */
export function Page({ title, parents, description, actions, children }: PageProps): VNode {
  useEffect(() => {
    document.title = `${title} · KVS`;
  }, [title]);
  return (
    <div class="page">
      <div class="page-head">
        <div>
          {parents && (
            <nav class="breadcrumbs" aria-label="Breadcrumbs">
              {parents.map((parent) => (
                <a key={parent.href} href={parent.href}>
                  {parent.title}
                </a>
              ))}
            </nav>
          )}
          <h1>{title}</h1>
          {description !== undefined && <p class="muted">{description}</p>}
        </div>
        <div class="row">{actions}</div>
      </div>
      {children}
    </div>
  );
}

/** A part of a page with a heading of its own. */
export function Section({
  title,
  description,
  actions,
  children,
}: Omit<PageProps, "parents">): VNode {
  const id = useId();
  return (
    <section class="stack" aria-labelledby={id}>
      <div class="page-head">
        <div>
          <h2 id={id}>{title}</h2>
          {description !== undefined && <p class="muted">{description}</p>}
        </div>
        <div class="row">{actions}</div>
      </div>
      {children}
    </section>
  );
}
