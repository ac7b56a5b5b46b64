// The URL holds the page, and the point in time and the namespace that all pages show, so that a link reproduces them.
import { navigate, usePathname, useSearch } from "wouter/use-browser-location";
import { clampToRecording } from "./recording.ts";

interface UiLocation {
  /** The path below /ui/, without leading and trailing slashes. */
  readonly page: string;
  /** The point in time; "" for live. */
  readonly at: string;
  /** The namespace to which all pages are narrowed; "" for all. */
  readonly namespace: string;
  readonly query: Readonly<Record<string, string>>;
}

/** Without a namespace, the selected one stays. */
type Target = Omit<UiLocation, "namespace"> & { readonly namespace?: string };

export function useUiLocation(): UiLocation {
  const page = usePathname().replace(/^\/ui\/?|\/$/g, "");
  const { at = "", namespace = "", ...query } = Object.fromEntries(new URLSearchParams(useSearch()));
  return { page, at: clampToRecording(at), namespace, query };
}

export function toUrl({ page, at, query, ...target }: Target): string {
  const namespace = target.namespace ?? new URLSearchParams(location.search).get("namespace") ?? "";
  const search = new URLSearchParams(
    Object.entries({ namespace, ...query, at }).filter(([, value]) => value !== ""),
  );
  return `/ui/${page}${search.size === 0 ? "" : `?${search}`}`;
}

export function navigateTo(target: Target, { replace = false } = {}): void {
  navigate(toUrl(target), { replace });
}

/** The location hook for wouter, which would otherwise decode `%25` in a path before the routes decode their parameters. */
export function useEncodedPath(): [string, typeof navigate] {
  return [usePathname().replaceAll("%", "%25"), navigate];
}
