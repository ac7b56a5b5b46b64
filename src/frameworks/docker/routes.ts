// The routes of the Engine API's objects.

import { containerRoutes } from "./containers/routes.ts";
import { eventRoutes } from "./events/routes.ts";
import { fileRoutes } from "./files/routes.ts";
import type { Route } from "./http/route.ts";
import { imageRoutes } from "./images/routes.ts";
import { lifecycleRoutes } from "./lifecycle/routes.ts";
import { monitoringRoutes } from "./monitoring/routes.ts";
import { networkRoutes } from "./networks/routes.ts";
import { streamRoutes } from "./streams/routes.ts";
import { swarmRoutes } from "./swarm/routes.ts";
import { uploadRoutes } from "./uploads/routes.ts";
import { volumeRoutes } from "./volumes/routes.ts";

export const engineRoutes: readonly Route[] = [
  // One line per directory.
  eventRoutes,
  lifecycleRoutes,
  containerRoutes,
  streamRoutes,
  fileRoutes,
  imageRoutes,
  monitoringRoutes,
  volumeRoutes,
  uploadRoutes,
  networkRoutes,
  swarmRoutes,
].flat();
