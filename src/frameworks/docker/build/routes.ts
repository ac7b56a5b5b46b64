// The Engine API's routes for builds.
import type { Route } from "../http/route.ts";
import { withImageErrors } from "../images/routes.ts";
import { buildImage } from "./build.ts";
import { pruneCache } from "./cache.ts";

/** @param builderImage an image with buildah, tar and a shell */
export function buildRoutes(builderImage: string): readonly Route[] {
  const routes: readonly Route[] = [
    {
      method: "POST",
      path: "/build",
      access: "change",
      addsData: true,
      handle: (call) => buildImage(call, builderImage),
    },
    { method: "POST", path: "/build/prune", access: "change", handle: pruneCache },
  ];
  return routes.map(withImageErrors);
}
