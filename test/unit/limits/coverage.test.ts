// Every count limit in docs/reference/limits.md must have a boundary test. A new row fails this test until it has one.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { probes } from "../../../scripts/limit-probes.ts";
import { currentPage } from "../../../scripts/limits-table.ts";

/** Limits that are tested with their feature. Paths are relative to test/unit. */
const TESTED_ELSEWHERE: Readonly<Record<string, string>> = {
  ACCOUNTING_DAYS_KEPT: "state/accounting/bounds.test.ts",
  ACCOUNTING_HOURS_KEPT: "state/accounting/bounds.test.ts",
  ACCOUNTING_MONTHS_KEPT: "state/accounting/bounds.test.ts",
  ACCOUNTING_NAME_CHARACTERS_MAX: "state/accounting/bounds.test.ts",
  ACCOUNTING_REPORT_ROWS_MAX: "state/accounting/bounds.test.ts",
  ACCOUNTING_ROLES_MAX: "state/accounting/bounds.test.ts",
  ACCOUNTING_USERS_MAX: "state/accounting/bounds.test.ts",
  ACCOUNTING_WORKLOADS_MAX: "state/accounting/bounds.test.ts",
  ARCHIVE_ENTRIES_MAX: "agents/files/archives.test.ts",
  BODY_DEPTH_MAX: "frameworks/services/api/server.test.ts",
  CHANGE_IDS_MAX: "state/change-ids.test.ts",
  CHANGE_IDS_MIN: "state/change-ids.test.ts",
  OWNER_CHANGE_IDS_MAX: "state/change-ids.test.ts",
  OWNER_CHANGE_ID_LISTS_MAX: "state/change-ids.test.ts",
  COMPLETED_FRAMEWORKS_MAX: "state/decide/frameworks.test.ts",
  COMPLETED_TASKS_MAX: "state/decide/tasks.test.ts",
  CONFIG_FILES_MAX: "frameworks/services/definitions/mounts.test.ts",
  CONTAINER_PIDS_MAX: "agents/runtimes/system-files.test.ts",
  CONVERSIONS_PER_ACCEPT_MAX: "state/decide/operations.test.ts",
  DECLARED_BACKENDS_MAX: "api/networks.test.ts",
  DELEGATED_ADDRESSES_MAX: "agents/networks/delegation.test.ts",
  DEFINITION_CHARACTERS_MAX: "frameworks/services/api/server.test.ts",
  DOMAIN_CERTIFICATES_DEFAULT: "frameworks/services/https/orders.test.ts",
  EXPIRY_SECONDS_MAX: "../common/services/applications/releases.test.ts",
  RELEASES_MAX: "../common/services/applications/releases.test.ts",
  MEMBER_BODY_VALUES_MAX: "frameworks/services/definitions/counts.test.ts",
  SERVICE_PATH_CHARACTERS_MAX: "frameworks/services/definitions/counts.test.ts",
  SERVICE_PATH_LEVELS_MAX: "frameworks/services/definitions/counts.test.ts",
  SERVICE_INSTANCES_MAX: "frameworks/services/definitions/counts.test.ts",
  POD_CONTAINERS_MAX: "frameworks/services/definitions/counts.test.ts",
  PORTS_PER_SERVICE_MAX: "frameworks/services/definitions/counts.test.ts",
  HEALTH_CHECKS_MAX: "frameworks/services/definitions/counts.test.ts",
  PLACEMENT_CONSTRAINTS_MAX: "frameworks/services/definitions/counts.test.ts",
  CONSTRAINT_REGEX_CHARACTERS_MAX: "frameworks/services/definitions/counts.test.ts",
  CHANGED_IDS_BYTES_MAX: "frameworks/services/definitions/counts.test.ts",
  NAMESPACE_SERVICES_MAX: "frameworks/services/definitions/counts.test.ts",
  NAMESPACE_SERVICE_PORTS_MAX: "frameworks/services/definitions/counts.test.ts",
  QUEUED_INSTANCES_MAX: "frameworks/services/core/queue-room.test.ts",
  JOB_CHARACTERS_MAX: "frameworks/jobs/bounds.test.ts",
  NAMESPACE_FINISHED_TASKS_MAX: "frameworks/jobs/bounds.test.ts",
  FINISHED_SUBMISSIONS_MAX: "frameworks/jobs/submissions.test.ts",
  RUNS_PER_REQUEST_MAX: "frameworks/jobs/api.test.ts",
  MISSED_RUNS_COUNTED_MAX: "frameworks/jobs/causes.test.ts",
  JOB_SCHEDULES_MAX: "frameworks/jobs/bounds.test.ts",
  RUN_PARAMETERS_CHARACTERS_MAX: "frameworks/jobs/api.test.ts",
  WAITING_RUNS_MAX: "frameworks/jobs/waiting.test.ts",
  CONTAINER_NAME_CHARACTERS_MAX: "frameworks/docker/core/state.test.ts",
  DOCKER_CONTAINERS_MAX: "frameworks/docker/core/lifecycle.test.ts",
  DOCKER_EXECS_MAX: "frameworks/docker/streams/execs.test.ts",
  JOB_COMPLETIONS_MAX: "frameworks/docker/service-spec.test.ts",
  OPEN_FILES_MAX: "http/connections/pool.test.ts",
  UNAUTHENTICATED_CONNECTIONS_MAX: "http/connections/pool.test.ts",
  WINDOW_ATTEMPTS_MAX: "frameworks/services/core/restart-policy.test.ts",
  DOCKER_OBJECT_CHARACTERS_MAX: "frameworks/docker/core/state.test.ts",
  DOCKERFILE_BYTES_MAX: "frameworks/docker/build/dockerfile.test.ts",
  EXPANDED_CHARACTERS_MAX: "frameworks/docker/build/dockerfile.test.ts",
  DEMAND_NAMES_MAX: "api/scheduler/request.test.ts",
  TASK_REGEX_PROGRAM_SIZE_MAX: "api/scheduler/request.test.ts",
  DEMANDS_MAX: "api/scheduler/request.test.ts",
  DEMAND_NAME_CHARACTERS_MAX: "api/scheduler/request.test.ts",
  GANG_PEERS_MAX: "frameworks/jobs/gangs.test.ts",
  GANG_TASKS_MAX: "api/scheduler/request.test.ts",
  BACKFILL_GRACE_SECONDS_MAX: "state/queue/gangs.test.ts",
  UNUSED_GRANTS_MAX: "state/preemption/unused-grants.test.ts",
  RESTART_HOLDS_MAX: "state/queue/restart-holds.test.ts",
  RESTART_HOLDS_PER_TOP_ROLE_MAX: "state/queue/restart-holds.test.ts",
  INGRESS_STREAMS_MAX: "frameworks/services/api/route-feed.test.ts",
  HOLDS_MAX: "state/queue/bounds.test.ts",
  HOLDS_PER_TOP_ROLE_MAX: "state/queue/bounds.test.ts",
  BUDGET_PREFIXES_MAX: "api/scheduler/request.test.ts",
  OWNER_IMAGES_MAX: "state/decide/images.test.ts",
  IMAGE_TAGS_MAX: "state/decide/images.test.ts",
  TICKET_BASES_MAX: "api/images.test.ts",
  BUILD_CACHE_MB_MAX: "frameworks/docker/build/buildkit.test.ts",
  CERTIFICATES_PER_NAME_MAX: "api/pools/copies.test.ts",
  TICKET_TAGS_MAX: "api/images.test.ts",
  ARCHIVE_IMAGES_MAX: "api/images.test.ts",
  KUBECONFIG_HOLDERS_MAX: "frameworks/kubernetes/hosting/kubeconfig-grants.test.ts",
  KUBERNETES_CLUSTERS_MAX: "frameworks/kubernetes/hosting/api.test.ts",
  KUBERNETES_MIN_NODES_MAX: "frameworks/kubernetes/hosting/api.test.ts",
  KUBERNETES_NAME_CHARACTERS_MAX: "frameworks/kubernetes/hosting/api.test.ts",
  MANAGED_JSON_CHARACTERS_MAX: "frameworks/custom/runtime.test.ts",
  MANAGED_PATH_CHARACTERS_MAX: "frameworks/custom/runtime.test.ts",
  MANAGED_TASKS_MAX: "frameworks/custom/runtime.test.ts",
  NAMESPACE_WORKLOADS_MAX: "frameworks/custom/runtime.test.ts",
  MEMBERS_MAX: "raft/membership/changes.test.ts",
  METRICS_TASKS_MAX: "agents/http/task-metrics.test.ts",
  METRICS_WORKLOADS_MAX: "frameworks/docker/core/metrics.test.ts",
  NAMED_NETWORKS_MAX: "state/decide/network.test.ts",
  DELETED_NAMESPACES_MAX: "state/decide/namespace-reuse.test.ts",
  NAMESPACE_REMAINS_MAX: "state/decide/namespace-reuse.test.ts",
  NAMESPACES_MAX: "state/decide/namespaces.test.ts",
  NAMESPACE_MEMBERS_MAX: "state/decide/namespaces.test.ts",
  CONFINED_PRINCIPALS_MAX: "state/decide/namespaces.test.ts",
  UNIX_USERS_MAX: "access/unix-users.test.ts",
  POLICY_VALUES_MAX: "access/namespaces.test.ts",
  POLICY_VALUE_CHARACTERS_MAX: "access/namespaces.test.ts",
  TOKEN_GROUPS_MAX: "api/auth/namespaces.test.ts",
  NAMESPACE_NETWORKS_MAX: "state/decide/namespaced-networks.test.ts",
  NAMESPACE_PUBLISHED_PORTS_MAX: "frameworks/docker/ports.test.ts",
  NAMESPACE_VIRTUAL_ADDRESSES_MAX: "state/decide/namespaced-networks.test.ts",
  PLANNED_MOVES_WORK_MAX: "state/queue/moves.test.ts",
  VOLUME_PLACEMENT_WORK_MAX: "state/decide/volume-moves.test.ts",
  DELETED_BACKUPS_MAX: "state/backups/backups.test.ts",
  OWNER_MOVES_PER_AGENT_MAX: "state/decide/volume-moves.test.ts",
  NAMESPACE_AGENT_VOLUMES_MAX: "state/volume-share.test.ts",
  NAMESPACE_VOLUMES_MAX: "state/decide/namespaced-networks.test.ts",
  NESTED_DEPTH_MAX: "agents/supervisor/container-calls.test.ts",
  NETWORK_NAMES_PER_TASK_MAX: "state/decide/network.test.ts",
  OPERATIONS_PER_FRAMEWORK_MAX: "state/decide/operation-feedback.test.ts",
  POOLS_MAX: "state/pools/settings.test.ts",
  POOL_MACHINES_MAX: "state/pools/settings.test.ts",
  POOL_MACHINE_CHARACTERS_MAX: "state/pools/settings.test.ts",
  PROTOBUF_DEPTH_MAX: "contract/codec/codec.test.ts",
  RBD_VOLUMES_MAX: "state/named-volumes/rbd.test.ts",
  REGEXES_CHARACTERS_MAX: "api/scheduler/offer-policy.test.ts",
  SOURCE_ENTRIES_MAX: "frameworks/docker/uploads/large-sources.test.ts",
  STORE_OWNER_CHARACTERS_MAX: "state/decide/stores.test.ts",
  STORE_RESERVE_CHARACTERS_MAX: "state/decide/stores.test.ts",
  NAMESPACE_ORDERS_PER_WINDOW_MAX: "frameworks/services/https/orders.test.ts",
  ORDERS_PER_WINDOW_MAX: "frameworks/services/https/orders.test.ts",
  PROXY_SERIES_MAX: "frameworks/services/https/metrics.test.ts",
  UPLOAD_ENTRIES_MAX: "frameworks/docker/uploads/faults.test.ts",
  USAGE_QUERIES_MAX: "api/usage/collect.test.ts",
  USAGE_REQUESTS_IN_FLIGHT_MAX: "api/usage/collect.test.ts",
  USAGE_WORKLOADS_MAX: "agents/usage/history.test.ts",
  VIRTUAL_ADDRESSES_MAX: "state/decide/network.test.ts",
};

function read(path: string): string {
  return readFileSync(join(import.meta.dirname, path), "utf8");
}

const here = globSync(["*.test.ts", "../../system/limits/*.test.ts"], { cwd: import.meta.dirname }).filter(
  (file) => file !== "coverage.test.ts",
);

function isTested(name: string): boolean {
  const elsewhere = TESTED_ELSEWHERE[name];
  const files = elsewhere === undefined ? here : [`../${elsewhere}`];
  return (
    probes.some((probe) => probe.name === name) ||
    files.some((file) => new RegExp(`\\b${name}\\b`).test(read(file)))
  );
}

test("every count limit in docs/reference/limits.md has a test", () => {
  const names = [...currentPage().matchAll(/\| `(\w+)` \|$/gm)].map(([, name = ""]) => name);
  const counts = names.filter((name) => !/BYTES|_MS(_|$)/.test(name));
  expect(counts.length).toBeGreaterThan(50);
  expect(counts.filter((name) => !isTested(name))).toEqual([]);
});
