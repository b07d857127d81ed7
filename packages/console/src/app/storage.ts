/** A browser that blocks cookies also refuses its storage. The console then forgets its state at a reload. */
type Area = "localStorage" | "sessionStorage";

export function readStored(area: Area, name: string): string | undefined {
  try {
    return window[area].getItem(`kvs.${name}`) ?? undefined;
  } catch {
    return undefined;
  }
}

export function store(area: Area, name: string, text: string | undefined): void {
  try {
    if (text === undefined) window[area].removeItem(`kvs.${name}`);
    else window[area].setItem(`kvs.${name}`, text);
  } catch {
    // See above.
  }
}
