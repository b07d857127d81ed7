/** The colours follow the system until the user chooses. `data-theme` of the root element always names the present theme. */
import { useEffect, useState } from "preact/hooks";
import { readStored, store } from "./storage.ts";

export type Theme = "light" | "dark";

const SYSTEM = "(prefers-color-scheme: dark)";
const CHANGED = "themechange";

export function storedTheme(): Theme {
  const stored = readStored("localStorage", "theme");
  return stored === "light" || stored === "dark" ? stored : systemTheme();
}

export function applyTheme(theme: Theme): void {
  document.documentElement.dataset["theme"] = theme;
  dispatchEvent(new Event(CHANGED));
}

/** Choosing the system's theme means to follow the system again. */
export function chooseTheme(theme: Theme): void {
  store("localStorage", "theme", theme === systemTheme() ? undefined : theme);
  applyTheme(theme);
}

/** For what CSS does not colour, such as a canvas. */
export function useTheme(): Theme {
  const [theme, setTheme] = useState(presentTheme);
  useEffect(() => {
    const stop = new AbortController();
    const { signal } = stop;
    addEventListener(CHANGED, () => setTheme(presentTheme()), { signal });
    matchMedia(SYSTEM).addEventListener("change", () => applyTheme(storedTheme()), { signal });
    return () => stop.abort();
  }, []);
  return theme;
}

function presentTheme(): Theme {
  return document.documentElement.dataset["theme"] as Theme;
}

function systemTheme(): Theme {
  return matchMedia(SYSTEM).matches ? "dark" : "light";
}
