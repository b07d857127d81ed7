import { type ComponentType, Fragment, type VNode } from "preact";
import { useEffect, useErrorBoundary, useRef, useState } from "preact/hooks";
import { useSession } from "../api/session.ts";
import { useLoad } from "../api/use-load.ts";
import { Badge } from "../ui/badge.tsx";
import { Button } from "../ui/button.tsx";
import { EmptyState } from "../ui/empty-state.tsx";
import { Icon } from "../ui/icon.tsx";
import { Loading } from "../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../ui/notice.tsx";
import { Page } from "../ui/page.tsx";
import { listNames } from "./destinations.ts";
import { GoTo } from "./go-to.tsx";
import { PAGE_GROUPS, type PageEntry } from "./pages.ts";
import { PasswordDialog } from "./password-dialog.tsx";
import { hrefOf, useRoute } from "./route.ts";
import { chooseTheme, useTheme } from "./theme.ts";

const PAGES = Object.values(PAGE_GROUPS).flat();
/** More collections would push the other pages out of the sidebar. */
const SIBLINGS_MAX = 8;

/** The sidebar, and the page that the route names. On a narrow screen the sidebar is a menu. */
export function Frame(): VNode {
  const [name = PAGES[0]!.name] = useRoute().segments;
  const page = PAGES.find((each) => each.name === name);
  const [isMenuOpen, setMenuOpen] = useState(false);
  const main = useRef<HTMLElement>(null);
  const enterPage = (): void => {
    setMenuOpen(false);
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  };
  return (
    <div class="frame">
      <button type="button" class="skip" onClick={enterPage}>
        Skip to the page
      </button>
      <header class="sidebar" data-open={isMenuOpen}>
        <div class="sidebar-top">
          <Brand />
          <GoTo onArrive={enterPage} />
          <Button
            kind="quiet"
            class="menu-button"
            icon="menu"
            label="Menu"
            aria-expanded={isMenuOpen}
            onClick={() => setMenuOpen(!isMenuOpen)}
          />
        </div>
        <Navigation current={page} onChoose={enterPage} />
        <TimeZone />
        <Account />
      </header>
      <main ref={main} tabIndex={-1}>
        {page === undefined ? <NoPage /> : <LazyPage key={page.name} page={page} />}
      </main>
    </div>
  );
}

export function Brand(): VNode {
  return (
    <div class="brand">
      <span class="brand-mark">
        <Icon name="mark" />
      </span>
      <strong>KVS</strong>
      <span class="brand-host">{location.host}</span>
    </div>
  );
}

function Navigation(props: { current: PageEntry | undefined; onChoose: () => void }): VNode {
  const groups = Object.entries(PAGE_GROUPS).filter(([, pages]) => pages.length > 0);
  const [name, database, collection] = useRoute().segments;
  return (
    <nav aria-label="Pages">
      {groups.map(([group, pages]) => (
        <div key={group} role="group" aria-label={group}>
          <div class="nav-group" aria-hidden="true">
            {group}
          </div>
          {pages.map((page) => (
            <Fragment key={page.name}>
              <a
                href={hrefOf([page.name])}
                aria-current={page === props.current ? "page" : undefined}
                onClick={props.onChoose}
              >
                <Icon name={page.icon} />
                {page.title}
              </a>
              {page.name === "data" && name === "data" && database && collection && (
                <Siblings database={database} collection={collection} onChoose={props.onChoose} />
              )}
            </Fragment>
          ))}
        </div>
      ))}
    </nav>
  );
}

/** The collections of the open database. A long list is cut to the part that has the open collection. */
function Siblings(props: { database: string; collection: string; onChoose: () => void }): VNode {
  const { database, collection, onChoose } = props;
  const { value: names = [] } = useLoad(
    (api, signal) => listNames(api, database, signal),
    [database],
  );
  const at = Math.max(0, names.indexOf(collection));
  const from = Math.max(0, Math.min(at - (at % SIBLINGS_MAX), names.length - SIBLINGS_MAX));
  return (
    <div class="siblings" role="group" aria-label={`Collections of ${database}`}>
      {names.slice(from, from + SIBLINGS_MAX).map((name) => (
        <a
          key={name}
          href={hrefOf(["data", database, name])}
          aria-current={name === collection ? "true" : undefined}
          onClick={onChoose}
        >
          {name}
        </a>
      ))}
      {names.length > SIBLINGS_MAX && (
        <a href={hrefOf(["data", database])} onClick={onChoose}>
          <small>All {names.length} collections</small>
        </a>
      )}
    </div>
  );
}

function TimeZone(): VNode {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return (
    <small class="time-zone">
      Times are in {timeZone}.{timeZone !== "UTC" && " Stored dates are in UTC."}
    </small>
  );
}

function Account(): VNode {
  const { caller, logOut } = useSession();
  const other = useTheme() === "dark" ? "light" : "dark";
  const [isChangingPassword, setChangingPassword] = useState(false);
  return (
    <div class="account">
      {caller.type === "anonymous" ? (
        <div class="account-name">
          <Badge kind="warning">Open server</Badge>
          <small>No login is required.</small>
        </div>
      ) : (
        <div class="account-name">
          <strong title={caller.name}>{caller.name}</strong>
          <small>{caller.roles.join(", ") || "no roles"}</small>
        </div>
      )}
      <Button
        kind="quiet"
        icon={other === "dark" ? "moon" : "sun"}
        label={`Use the ${other} theme`}
        onClick={() => chooseTheme(other)}
      />
      {caller.type === "user" && logOut && (
        <Button
          kind="quiet"
          icon="lock"
          label="Change my password"
          onClick={() => setChangingPassword(true)}
        />
      )}
      {isChangingPassword && <PasswordDialog onClose={() => setChangingPassword(false)} />}
      {logOut && <Button kind="quiet" icon="log-out" label="Log out" onClick={logOut} />}
    </div>
  );
}

function LazyPage({ page }: { page: PageEntry }): VNode {
  const { value, error } = useLoad(async () => ({ View: await page.load() }), []);
  if (value !== undefined) return <Guarded View={value.View} title={page.title} />;
  if (error === undefined) return <Loading />;
  return (
    <Page title={page.title}>
      <Notice kind="danger">
        This page could not be loaded. The server may have stopped or been upgraded. Reload the
        console.
      </Notice>
    </Page>
  );
}

/** A bug in one page leaves the sidebar and the other routes working. */
function Guarded({ View, title }: { View: ComponentType; title: string }): VNode {
  const [error, reset] = useErrorBoundary((thrown) => reportError(thrown)) as [unknown, () => void];
  useEffect(reset, [useRoute()]);
  if (error === undefined) return <View />;
  return (
    <Page title={title}>
      <ErrorNotice error={error} />
    </Page>
  );
}

function NoPage(): VNode {
  return (
    <Page title="Not found">
      <EmptyState title="This page does not exist">Choose a page in the sidebar.</EmptyState>
    </Page>
  );
}
