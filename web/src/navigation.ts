// The URL holds the page and the point in time that all pages show, so that a link reproduces both.
import { navigate, usePathname, useSearch } from "wouter/use-browser-location";

interface UiLocation {
  /** The path below /ui/, without leading and trailing slashes. */
  readonly page: string;
  /** The point in time; "" for live. */
  readonly at: string;
  readonly query: Readonly<Record<string, string>>;
}

export function useUiLocation(): UiLocation {
  const page = usePathname().replace(/^\/ui\/?|\/$/g, "");
  const { at = "", ...query } = Object.fromEntries(new URLSearchParams(useSearch()));
  return { page, at, query };
}

export function toUrl({ page, at, query }: UiLocation): string {
  const search = new URLSearchParams(Object.entries({ ...query, at }).filter(([, value]) => value !== ""));
  return `/ui/${page}${search.size === 0 ? "" : `?${search}`}`;
}

export function navigateTo(target: UiLocation, { replace = false } = {}): void {
  navigate(toUrl(target), { replace });
}

/** The location hook for wouter, which would otherwise decode `%25` in a path before the routes decode their parameters. */
export function useEncodedPath(): [string, typeof navigate] {
  return [usePathname().replaceAll("%", "%25"), navigate];
}
