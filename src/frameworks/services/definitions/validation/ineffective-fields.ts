// Finds known app fields that have no effect. Marathon accepts them silently, so they cause warnings instead of errors.
import { isNonEmpty, migratePartialApp, usesHostNetwork } from "../normalization/legacy-fields.ts";
import type { IgnoredField } from "../schema/combinators.ts";
import type { DefinitionSettings } from "../settings.ts";
import type { App } from "../types.ts";

export function ineffectiveFields(app: Partial<App>, settings: DefinitionSettings): readonly IgnoredField[] {
  const { container, networks, readinessChecks = [] } = migratePartialApp(app, settings);
  const hasMappings = isNonEmpty(container?.portMappings) && usesHostNetwork(networks);
  const isPrivileged = container?.type === "MESOS" && container.docker?.privileged === true;
  const preserves = readinessChecks.some((check) => check.preserveLastResponse === true);
  const rows = [
    [hasMappings, "/container", "portMappings", "has no effect on the host network"],
    [isPrivileged, "/container/docker", "privileged", "needs the container type DOCKER"],
    [isNonEmpty(app.ipAddress?.groups), "/ipAddress", "groups", "is not supported"],
    [preserves, "/readinessChecks(0)", "preserveLastResponse", "is not supported"],
  ] as const;
  return rows.flatMap(([applies, path, name, reason]) => (applies ? { path, name, known: [], reason } : []));
}
