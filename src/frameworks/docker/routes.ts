// The routes of the Engine API's objects.
import type { Route } from "./http/route.ts";
import { imageRoutes } from "./images/routes.ts";
import { networkRoutes } from "./networks/routes.ts";

const groups: readonly (readonly Route[])[] = [
  // One line per directory.
  imageRoutes,
  networkRoutes,
];

export const engineRoutes: readonly Route[] = groups.flat();
