// All routes of the Engine API. The first route that matches a request handles it.
import type { Route } from "./http/route.ts";

const groups: readonly (readonly Route[])[] = [
  // One line per directory.
];

export const engineRoutes: readonly Route[] = groups.flat();
