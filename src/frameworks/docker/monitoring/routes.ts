// The routes that report what a running container is doing.
import type { Route } from "../http/route.ts";
import { stats } from "./stats.ts";
import { top } from "./top.ts";

export const monitoringRoutes: readonly Route[] = [
  { method: "GET", path: "/containers/:id/top", access: "change", handle: top },
  { method: "GET", path: "/containers/:id/stats", access: "view", handle: stats },
];
