// The time zone in which times are displayed: the browser's, or the one that the user selected, persisted in local storage.
import { useSyncExternalStore } from "react";

const STORAGE_KEY = "tepui.zone";
const LOCAL_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
const listeners = new Set<() => void>();
let zone = validateZone(loadZone()) ?? LOCAL_ZONE;

/** The browser's time zone first, then UTC, then all others. */
export const TIME_ZONES: readonly string[] = [
  ...new Set([LOCAL_ZONE, "UTC", ...Intl.supportedValuesOf("timeZone")]),
];

/** Local storage throws if the user has disabled it. */
function loadZone(): string | null {
  try {
    return localStorage.getItem(STORAGE_KEY);
  } catch {
    return null;
  }
}

function validateZone(name: string | null): string | null {
  return name !== null && (name === "UTC" || Intl.supportedValuesOf("timeZone").includes(name)) ? name : null;
}

export function currentTimeZone(): string {
  return zone;
}

export function setTimeZone(name: string): void {
  zone = name;
  try {
    localStorage.setItem(STORAGE_KEY, name);
  } catch {
    // Without local storage, the selection lasts until the page is reloaded.
  }
  for (const listener of listeners) listener();
}

export function useTimeZone(): string {
  return useSyncExternalStore((listener) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  }, currentTimeZone);
}
