// A release step runs as the only instance of a run spec of its own, which is derived from the service's new version. It is placed,
// reconciled and killed like any instance. Its run spec is never in the desired state, so no list, route or rollback sees it.

import {
  ADDRESS_LABEL,
  ALIAS_LABEL,
  SCOPE_LABEL,
  SERVICE_LABEL,
  TOP_SCOPE_LABEL,
} from "../../../../contract/cluster-network.ts";
import { IMAGE_HEALTHCHECK_LABEL } from "../../../../contract/image-labels.ts";
import { readLabel } from "../../../../contract/labels.ts";
import { parameterVolume } from "../../../../contract/named-volumes.ts";
import { FORWARD_LOGS_LABEL } from "../../../../contract/task-logs.ts";
import { RELEASE_SEGMENT, toVolumeRequest } from "../../../shared/definitions/named-volumes.ts";
import { SHARED_VOLUMES_LABEL } from "../../../shared/definitions/one-writer.ts";
import type { Container, Network, PathId } from "../../../shared/definitions/types.ts";
import { identityOfService } from "../../../shared/placement/networks.ts";
import { TEMPLATES_LABEL, usesTemplates } from "../../definitions/members.ts";
import { exclusiveWritesOf, writesOfService } from "../../definitions/mounted-volumes.ts";
import type { AppDefinition } from "../../definitions/types.ts";
import type { RunSpec } from "../../model.ts";
import { hasMembers, instanceCountOf, isResident } from "../run-spec.ts";
import { RESTART_LABELS } from "../settings/labels.ts";
import { settingsOf } from "../settings/settings.ts";

/** The path is below the service's, so the same users may read its output. */
const SUFFIX = `/${RELEASE_SEGMENT}`;
const NAME_LABELS = [SERVICE_LABEL, ALIAS_LABEL, ADDRESS_LABEL];
const INSTANCE_PARAMETER = /^\s*-*(health-.*|net(work)?-alias|ip|p|publish)\s*$/i;

export function releaseIdOf(serviceId: PathId): PathId {
  return serviceId + SUFFIX;
}

/** Undefined unless the id is that of a release step. */
export function serviceOfRelease(specId: PathId): PathId | undefined {
  return specId.endsWith(SUFFIX) ? specId.slice(0, -SUFFIX.length) : undefined;
}

/** Whether the service's instance must exit before the step starts, because both would write to the same data. */
export function needsDataAlone(spec: RunSpec): boolean {
  return (
    !hasMembers(spec) &&
    !isResident(spec) &&
    instanceCountOf(spec) <= 1 &&
    exclusiveWritesOf(spec.definition).length > 0
  );
}

/** The step has the version's image, environment, secrets, networks, resources and volumes, but no ports or checks. */
export function releaseSpecOf(spec: RunSpec): RunSpec | undefined {
  const { rollout, priority, pinsImages } = settingsOf(spec);
  if (spec.kind !== "app" || rollout.releaseCommand === undefined) return undefined;
  const { cmd: _, args: __, check: ___, residency: ____, container, ...app } = spec.definition;
  const isBesideInstances = writesOfService(spec.definition).length > 0 && !needsDataAlone(spec);
  const definition: AppDefinition = {
    ...app,
    ...commandOf(rollout.releaseCommand),
    id: releaseIdOf(app.id),
    instances: 1,
    priority,
    ...(container && { container: withoutInstanceParts(container, !hasMembers(spec)) }),
    portDefinitions: [],
    healthChecks: [],
    readinessChecks: [],
    networks: app.networks.map((each) => withoutNames(each, app)),
    labels: {
      [RESTART_LABELS.condition]: "none",
      [IMAGE_HEALTHCHECK_LABEL]: "false",
      TEPUI_PIN_IMAGE: String(pinsImages),
      ...(isBesideInstances && { [SHARED_VOLUMES_LABEL]: "true" }),
      ...(readLabel(app.labels, FORWARD_LOGS_LABEL) === false && { [FORWARD_LOGS_LABEL]: "false" }),
      ...(usesTemplates(app.labels) && { [TEMPLATES_LABEL]: "true" }),
    },
  };
  const { imagePolicy, secretVersions, createdBy, dataHost } = spec;
  // It counts as deleted from the start, so that no version of a group contains it.
  return {
    kind: "app",
    definition,
    deletedAt: app.version,
    ...(imagePolicy && { imagePolicy }),
    ...(secretVersions && { secretVersions }),
    ...(createdBy && { createdBy }),
    ...(dataHost && { dataHost }),
  };
}

/** Reads a JSON list as arguments, for an image without a shell, and any other text as a shell command. */
function commandOf(text: string): Pick<AppDefinition, "cmd" | "args"> {
  try {
    const args: unknown = JSON.parse(text);
    if (Array.isArray(args) && args.length > 0) return { args: args.map(String) };
  } catch {}
  return { cmd: text };
}

/**
 * Removes what belongs to one instance: the ports, the address and the persistent volumes.
 * @param hasCommonVolumes false for members, who each have their own named volumes
 */
export function withoutInstanceParts(
  { docker, volumes = [], ...container }: Container,
  hasCommonVolumes: boolean,
): Container {
  const parameters = docker?.parameters?.filter(
    (each) => (hasCommonVolumes || parameterVolume(each) === null) && !INSTANCE_PARAMETER.test(each.key),
  );
  return {
    ...container,
    ...(docker && { docker: { ...docker, ...(parameters && { parameters }) } }),
    volumes: volumes.filter(
      (each) =>
        "secret" in each ||
        (hasCommonVolumes && toVolumeRequest(each).length > 0) ||
        ("hostPath" in each && each.hostPath.startsWith("/")),
    ),
    portMappings: [],
  };
}

/** The step resolves names as the service does, but must get none of its traffic. */
export function withoutNames(network: Network, app: Pick<AppDefinition, "id" | "labels">): Network {
  if (network.name === undefined) return network;
  const { scope, topScope } = identityOfService(app.id, app.labels);
  const scopes = { ...(scope && { [SCOPE_LABEL]: scope }), ...(topScope && { [TOP_SCOPE_LABEL]: topScope }) };
  const own = Object.entries(network.labels ?? {}).filter(([key]) => !NAME_LABELS.includes(key));
  return { ...network, labels: { ...scopes, ...Object.fromEntries(own) } };
}
