/** The colours follow the system until the user chooses. `data-theme` of the root element always names the present theme. */
import { useEffect, useState } from "preact/hooks";
import { readStored, store } from "./storage.ts";

export type Theme = "light" | "dark";

const SYSTEM = "(prefers-color-scheme: dark)";
const CHANGED = "themechange";

export function startTheme(): void {
  applyTheme(storedTheme());
  matchMedia(SYSTEM).addEventListener("change", () => applyTheme(storedTheme()));
}

function storedTheme(): Theme {
  const stored = readStored("localStorage", "theme");
  return stored === "light" || stored === "dark" ? stored : systemTheme();
}

function applyTheme(theme: Theme): void {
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
    const follow = (): void => setTheme(presentTheme());
    addEventListener(CHANGED, follow);
    follow();
    return () => removeEventListener(CHANGED, follow);
  }, []);
  return theme;
}

function presentTheme(): Theme {
  return document.documentElement.dataset["theme"] as Theme;
}

function systemTheme(): Theme {
  return matchMedia(SYSTEM).matches ? "dark" : "light";
}
