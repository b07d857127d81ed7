import { render } from "preact";
import { App } from "./app.tsx";
import { PAGE_GROUPS } from "./pages.ts";
import { guardNavigation, parseRoute } from "./route.ts";
import { startTheme } from "./theme.ts";

// The code of the page is fetched while the login is checked. The frame reports a failure.
const [name] = parseRoute(location.hash).segments;
const page = Object.values(PAGE_GROUPS)
  .flat()
  .find((each) => name === undefined || each.name === name);
page?.load().catch(() => undefined);

guardNavigation();
startTheme();
render(<App />, document.querySelector("#console")!);
