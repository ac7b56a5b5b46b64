// The routes of the Engine API's objects.
import type { Route } from "./http/route.ts";

const groups: readonly (readonly Route[])[] = [
  // One line per directory.
];

export const engineRoutes: readonly Route[] = groups.flat();
