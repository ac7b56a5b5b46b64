// The services' route table: method, path, required permission and handler.

import type { Reply } from "../../shared/api/reply.ts";
import type { ApiRequest } from "../../shared/api/request.ts";
import type { RouteSpec } from "../../shared/api/route.ts";
import { APPLICATION_ROUTES } from "./applications/routes.ts";
import type { ApiContext, ProcessContext } from "./context.ts";
import { deleteApp, postApp, restartApp, updateApp, updateApps } from "./handlers/app-changes.ts";
import { getAppOrApps, listApps } from "./handlers/apps.ts";
import { listCanaries, promoteCanaries } from "./handlers/canaries.ts";
import { renewCertificates, replaceAccountKey } from "./handlers/certificates.ts";
import { getServiceDefinition, postServiceDefinition } from "./handlers/definitions.ts";
import { cancelDeployment, listDeployments } from "./handlers/deployments.ts";
import {
  checkClaims,
  getTraefikConfiguration,
  listLabelErrors,
  listPrometheusTargets,
} from "./handlers/discovery.ts";
import {
  deleteGroup,
  getGroup,
  getGroupVersion,
  listGroupApps,
  listGroupVersions,
  patchOneGroup,
  postGroup,
  putGroup,
} from "./handlers/groups.ts";
import { getSiteMetrics, listSites, syncProxy } from "./handlers/ingress.ts";
import {
  listAllMembers,
  listMembers,
  replaceInstance,
  replaceMember,
  restartMember,
} from "./handlers/members.ts";
import { getMetrics, getPrometheusMetrics } from "./handlers/metrics.ts";
import { listOutcomes } from "./handlers/outcomes.ts";
import {
  deletePod,
  getPod,
  getPodStatus,
  headPods,
  killPodInstance,
  killPodInstances,
  listPodStatuses,
  listPods,
  postPod,
  putPod,
} from "./handlers/pods.ts";
import { getQueue, resetDelay } from "./handlers/queue.ts";
import { listMoves, rebalance } from "./handlers/rebalance.ts";
import { rollBack } from "./handlers/rollbacks.ts";
import { rollOutSecret } from "./handlers/secret-rollouts.ts";
import { deleteSecret, destroyVersions, listSecrets, putSecret } from "./handlers/secrets.ts";
import {
  deleteLeader,
  getInfo,
  getLeader,
  listLoggers,
  listPlugins,
  setLogLevel,
  welcome,
} from "./handlers/system.ts";
import { killTaskOfApp, killTasks, killTasksOfApp, listAppTasks, listTasks } from "./handlers/tasks.ts";
import { getAppVersion, getPodVersion, listAppVersions, listPodVersions } from "./handlers/versions.ts";
import { deleteVolumes, listVolumes } from "./handlers/volumes.ts";

export type Handler<Context = ApiContext> = (context: Context, request: ApiRequest) => Reply | Promise<Reply>;

export interface Route<Context = ApiContext> extends RouteSpec {
  readonly handle: Handler<Context>;
}

/** Served even if the services do not recover. */
export const PROCESS_ROUTES: readonly Route<ProcessContext>[] = [
  { method: "GET", path: "/logging", permission: "view", isGlobal: true, handle: listLoggers },
  {
    method: "POST",
    path: "/logging",
    permission: "change",
    isGlobal: true,
    handle: setLogLevel,
    body: "json",
  },
  // Clients read it before they deploy, and the CLI validates definitions with its namespaces.
  { method: "GET", path: "/v2/info", permission: "view", handle: getInfo, refreshesNamespaces: true },
  { method: "GET", path: "/v2/leader", permission: "view", isGlobal: true, handle: getLeader },
  { method: "DELETE", path: "/v2/leader", permission: "change", isGlobal: true, handle: deleteLeader },
  { method: "GET", path: "/v2/secrets", permission: "view", handle: listSecrets },
  { method: "PUT", path: "/v2/secrets/{name+}", permission: "change", handle: putSecret, body: "json" },
  { method: "DELETE", path: "/v2/secrets/{name+}", permission: "change", handle: deleteSecret },
  { method: "DELETE", path: "/v2/secret-versions/{name+}", permission: "change", handle: destroyVersions },
];

export const SERVICE_ROUTES: readonly Route[] = [
  { method: "GET", path: "/", permission: "view", isGlobal: true, handle: welcome, type: "text" },
  { method: "GET", path: "/metrics", permission: "view", isGlobal: true, handle: getMetrics },
  {
    method: "GET",
    path: "/metrics/prometheus",
    permission: "view",
    isGlobal: true,
    handle: getPrometheusMetrics,
    type: "text",
  },
  { method: "GET", path: "/v2/plugins", permission: "view", isGlobal: true, handle: listPlugins },

  { method: "GET", path: "/v2/apps", permission: "view", handle: listApps },
  { method: "POST", path: "/v2/apps", permission: "change", handle: postApp, body: "json" },
  { method: "PUT", path: "/v2/apps", permission: "change", handle: updateApps, body: "json" },
  { method: "PATCH", path: "/v2/apps", permission: "change", handle: updateApps, body: "json" },
  { method: "GET", path: "/v2/apps/{id+}/tasks", permission: "view", handle: listAppTasks },
  { method: "DELETE", path: "/v2/apps/{id+}/tasks", permission: "change", handle: killTasksOfApp },
  { method: "DELETE", path: "/v2/apps/{id+}/tasks/{task}", permission: "change", handle: killTaskOfApp },
  { method: "GET", path: "/v2/apps/{id+}/versions", permission: "view", handle: listAppVersions },
  { method: "GET", path: "/v2/apps/{id+}/versions/{version}", permission: "view", handle: getAppVersion },
  { method: "POST", path: "/v2/apps/{id+}/restart", permission: "change", handle: restartApp },
  { method: "GET", path: "/v2/apps/{id+}", permission: "view", handle: getAppOrApps },
  { method: "PUT", path: "/v2/apps/{id+}", permission: "change", handle: updateApp, body: "json" },
  { method: "PATCH", path: "/v2/apps/{id+}", permission: "change", handle: updateApp, body: "json" },
  { method: "DELETE", path: "/v2/apps/{id+}", permission: "change", handle: deleteApp },

  { method: "HEAD", path: "/v2/pods", permission: "view", handle: headPods },
  { method: "GET", path: "/v2/pods", permission: "view", handle: listPods },
  { method: "POST", path: "/v2/pods", permission: "change", handle: postPod, body: "json" },
  { method: "GET", path: "/v2/pods/::status", permission: "view", handle: listPodStatuses },
  { method: "GET", path: "/v2/pods/{id+}::status", permission: "view", handle: getPodStatus },
  { method: "GET", path: "/v2/pods/{id+}::versions", permission: "view", handle: listPodVersions },
  { method: "GET", path: "/v2/pods/{id+}::versions/{version}", permission: "view", handle: getPodVersion },
  {
    method: "DELETE",
    path: "/v2/pods/{id+}::instances",
    permission: "change",
    handle: killPodInstances,
    body: "json",
  },
  {
    method: "DELETE",
    path: "/v2/pods/{id+}::instances/{instance}",
    permission: "change",
    handle: killPodInstance,
  },
  { method: "GET", path: "/v2/pods/{id+}", permission: "view", handle: getPod },
  { method: "PUT", path: "/v2/pods/{id+}", permission: "change", handle: putPod, body: "json" },
  { method: "DELETE", path: "/v2/pods/{id+}", permission: "change", handle: deletePod },

  { method: "GET", path: "/v2/groups", permission: "view", handle: getGroup },
  { method: "POST", path: "/v2/groups", permission: "change", handle: postGroup, body: "any" },
  { method: "PUT", path: "/v2/groups", permission: "change", handle: putGroup, body: "any" },
  { method: "DELETE", path: "/v2/groups", permission: "change", handle: deleteGroup },
  { method: "GET", path: "/v2/groups/apps", permission: "view", handle: listGroupApps },
  { method: "GET", path: "/v2/groups/versions", permission: "view", handle: listGroupVersions },
  { method: "GET", path: "/v2/groups/versions/{version}", permission: "view", handle: getGroupVersion },
  { method: "GET", path: "/v2/groups/{id+}/apps", permission: "view", handle: listGroupApps },
  { method: "GET", path: "/v2/groups/{id+}/versions", permission: "view", handle: listGroupVersions },
  { method: "GET", path: "/v2/groups/{id+}/versions/{version}", permission: "view", handle: getGroupVersion },
  { method: "GET", path: "/v2/groups/{id+}", permission: "view", handle: getGroup },
  { method: "POST", path: "/v2/groups/{id+}", permission: "change", handle: postGroup, body: "any" },
  { method: "PUT", path: "/v2/groups/{id+}", permission: "change", handle: putGroup, body: "any" },
  { method: "PATCH", path: "/v2/groups/{id+}", permission: "change", handle: patchOneGroup, body: "any" },
  { method: "DELETE", path: "/v2/groups/{id+}", permission: "change", handle: deleteGroup },

  { method: "GET", path: "/v2/definitions/services/{id+}", permission: "view", handle: getServiceDefinition },
  {
    method: "POST",
    path: "/v2/definitions/services",
    permission: "change",
    handle: postServiceDefinition,
    body: "json",
  },

  ...APPLICATION_ROUTES,

  { method: "GET", path: "/v2/deployments", permission: "view", handle: listDeployments },
  { method: "DELETE", path: "/v2/deployments/{id}", permission: "change", handle: cancelDeployment },
  { method: "GET", path: "/v2/outcomes", permission: "view", handle: listOutcomes },
  { method: "GET", path: "/v2/canaries", permission: "view", handle: listCanaries },
  { method: "POST", path: "/v2/canaries/{id+}/promote", permission: "change", handle: promoteCanaries },
  { method: "POST", path: "/v2/rollbacks/{id+}", permission: "change", handle: rollBack },
  { method: "POST", path: "/v2/secret-rollouts/{name+}", permission: "change", handle: rollOutSecret },
  { method: "GET", path: "/v2/members", permission: "view", handle: listAllMembers },
  { method: "GET", path: "/v2/members/{id+}", permission: "view", handle: listMembers },
  { method: "POST", path: "/v2/members/{id+}/{number}/restart", permission: "change", handle: restartMember },
  { method: "POST", path: "/v2/members/{id+}/{number}/replace", permission: "change", handle: replaceMember },
  {
    method: "POST",
    path: "/v2/volumes/{id+}/{instance}/replace",
    permission: "change",
    handle: replaceInstance,
  },
  { method: "GET", path: "/v2/queue", permission: "view", handle: getQueue },
  { method: "DELETE", path: "/v2/queue/{id+}/delay", permission: "change", handle: resetDelay },
  { method: "GET", path: "/v2/rebalance", permission: "view", handle: listMoves },
  { method: "POST", path: "/v2/rebalance", permission: "change", handle: rebalance },
  { method: "GET", path: "/v2/tasks", permission: "view", handle: listTasks },
  { method: "POST", path: "/v2/tasks/delete", permission: "change", handle: killTasks, body: "json" },
  { method: "GET", path: "/v2/volumes", permission: "view", handle: listVolumes },
  { method: "DELETE", path: "/v2/volumes/{id+}", permission: "change", handle: deleteVolumes },
  { method: "GET", path: "/v2/discovery/traefik", permission: "view", handle: getTraefikConfiguration },
  { method: "GET", path: "/v2/discovery/prometheus", permission: "view", handle: listPrometheusTargets },
  { method: "GET", path: "/v2/discovery/errors", permission: "view", handle: listLabelErrors },
  { method: "POST", path: "/v2/discovery/claims", permission: "change", handle: checkClaims, body: "json" },
  { method: "GET", path: "/v2/ingress/sites", permission: "view", handle: listSites },
  { method: "POST", path: "/v2/ingress/sites/{id+}/renew", permission: "change", handle: renewCertificates },
  {
    method: "POST",
    path: "/v2/ingress/account/key",
    permission: "change",
    isGlobal: true,
    handle: replaceAccountKey,
  },
  { method: "GET", path: "/v2/ingress/metrics", permission: "view", handle: getSiteMetrics, type: "text" },
  { method: "POST", path: "/v2/ingress/sync", permission: "view", handle: syncProxy, body: "json" },
];
