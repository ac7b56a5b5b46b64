// Finds known app fields that have no effect. Marathon accepts them silently, so they cause warnings instead of errors.
import { CLUSTER_NETWORK } from "../../../../contract/cluster-network.ts";
import type { IgnoredField } from "../../../shared/definitions/combinators.ts";
import { undelegableChecks } from "../../checks/delegation.ts";
import { portsOfApp } from "../../placement/spec-ports.ts";
import { implicitlyPublished, withNamespaceNetwork } from "../namespaces.ts";
import { isNonEmpty, migratePartialApp, usesHostNetwork } from "../normalization/legacy-fields.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { App } from "../types.ts";

const UNREACHABLE_CHECK =
  "has a check that fails unless tepui services runs on a machine with an agent; give its port a hostPort and refer to it by index or name";

const PUBLISHED =
  "gets a host port, to which other namespaces can connect; to keep it private, give a containerPort and networks: [{name: cluster}], or else set hostPort: 0";

export function ineffectiveFields(app: Partial<App>, settings: DefinitionSettings): readonly IgnoredField[] {
  const { id } = app;
  const connected = id === undefined ? app : withNamespaceNetwork({ ...app, id }, settings.namespaces);
  const migrated = migratePartialApp(connected, settings);
  const { container, networks = [], healthChecks = [], readinessChecks = [], check } = migrated;
  const isOnCluster = networks.some(({ name }) => name === CLUSTER_NETWORK);
  const ports = portsOfApp({ ...migrated, networks, requirePorts: false });
  const checks = isOnCluster
    ? undelegableChecks({ networks, ports, healthChecks, readinessChecks, check })
    : [];
  const hasMappings = isNonEmpty(container?.portMappings) && usesHostNetwork(networks);
  const isPrivileged = container?.type === "MESOS" && container.docker?.privileged === true;
  const preserves = readinessChecks.some((each) => each.preserveLastResponse === true);
  const rows = [
    [hasMappings, "/container", "portMappings", "has no effect on the host network"],
    [isPrivileged, "/container/docker", "privileged", "needs the container type DOCKER"],
    [isNonEmpty(app.ipAddress?.groups), "/ipAddress", "groups", "is not supported"],
    [preserves, "/readinessChecks(0)", "preserveLastResponse", "is not supported"],
    ...implicitlyPublished(app, connected).map((name) => [true, "/container", name, PUBLISHED] as const),
    ...checks.map((name) => [true, "", name, UNREACHABLE_CHECK] as const),
  ] as const;
  return rows.flatMap(([applies, path, name, reason]) => (applies ? { path, name, known: [], reason } : []));
}
