// Every route on the port of the services process, except /ping and /v2/events.
import { DOCKER_ROUTES } from "../../../src/frameworks/docker/hosting/certificate-route.ts";
import { JOB_ROUTES } from "../../../src/frameworks/jobs/api/routes.ts";
import { KUBERNETES_ROUTES } from "../../../src/frameworks/kubernetes/api/routes.ts";
import { ACCESS_LOG_ROUTES } from "../../../src/frameworks/services/api/access-log-route.ts";
import { PROCESS_ROUTES, SERVICE_ROUTES } from "../../../src/frameworks/services/api/routes.ts";
import type { RouteSpec } from "../../../src/frameworks/shared/api/route.ts";
import { METRICS_ROUTES } from "../../../src/frameworks/shared/metrics/routes.ts";

export const SERVICES_ROUTES: readonly RouteSpec[] = [
  ...PROCESS_ROUTES,
  ...SERVICE_ROUTES,
  ...JOB_ROUTES,
  ...KUBERNETES_ROUTES,
  ...DOCKER_ROUTES,
  ...METRICS_ROUTES,
  ...ACCESS_LOG_ROUTES,
];
