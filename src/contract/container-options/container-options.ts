// Parses all container options from a task's or executor's CommandInfo and ContainerInfo, and collects the unsupported
// ones.

import { pushAll } from "../../kernel/lists.ts";
import { LAYER_PARAMETER } from "../layers/request.ts";
import type { CommandInfo, ContainerInfo } from "../types.ts";
import { applyCapabilityChanges } from "./capabilities.ts";
import { parseDockerParameters } from "./docker-parameters.ts";
import { newDraft, type OptionsDraft } from "./draft.ts";
import { HOSTNAME } from "./hostname.ts";
import { parseLinuxInfo } from "./linux-info.ts";
import { parseNetworkSpec } from "./network-spec.ts";
import { forPlainProcess } from "./plain-process.ts";
import { parseRlimitInfo } from "./rlimits.ts";
import { applyRunOptions, describeInvalidOption, validateRunOptionsParameter } from "./run-options.ts";
import { commandEnvironment, registryCredentials } from "./secrets.ts";
import { parseVolumes, type SandboxPaths } from "./volumes.ts";

/** The entries of `unsupported` are phrased to follow "This agent does not support: ". */
export type ContainerOptions = Omit<OptionsDraft, "addedCapabilities" | "droppedCapabilities">;

/** @param hasImage false for a plain process */
export function parseContainerOptions(
  command: CommandInfo,
  container: ContainerInfo | undefined,
  hasImage: boolean,
  sandboxes: SandboxPaths,
): ContainerOptions {
  const draft = newDraft();
  const { variables, unsupported } = commandEnvironment(command);
  pushAll(draft.unsupported, unsupported);
  Object.assign(draft.environment, variables);
  if (container !== undefined) parseContainerInfo(container, sandboxes, draft);
  if (draft.layer !== undefined && (draft.layer.id === undefined || !hasImage))
    draft.unsupported.push(`a writable layer without an image or without the parameter "${LAYER_PARAMETER}"`);
  if (!hasImage) return forPlainProcess(draft);
  const duplicate = findDuplicateTarget(draft);
  if (duplicate !== undefined) draft.unsupported.push(`two volumes at "${duplicate}"`);
  return draft;
}

function parseContainerInfo(container: ContainerInfo, sandboxes: SandboxPaths, draft: OptionsDraft): void {
  const { docker, hostname = "", linux_info, rlimit_info } = container;
  // If the container has its own network, the network sets the hostname.
  const hasOwnNetwork = parseNetworkSpec(container, null).network !== undefined;
  if (HOSTNAME.test(hostname)) Object.assign(draft.linux, hasOwnNetwork ? {} : { hostname });
  else if (hostname !== "") draft.unsupported.push(`the host name "${hostname}"`);
  if (docker?.privileged === true) draft.linux.privileged = true;
  const credentials = registryCredentials(container.mesos?.image, draft.unsupported);
  if (credentials !== undefined) draft.imageLogins = credentials;
  parseVolumes(container, sandboxes, draft);
  parseDockerParameters(docker?.parameters ?? [], draft);
  parseRunOptions(container, draft);
  const capabilities = applyCapabilityChanges(draft.addedCapabilities, draft.droppedCapabilities);
  if (capabilities !== undefined) draft.linux.capabilities = capabilities;
  if (linux_info !== undefined) parseLinuxInfo(linux_info, draft);
  if (rlimit_info !== undefined) parseRlimitInfo(rlimit_info, draft);
}

function parseRunOptions(container: ContainerInfo, draft: OptionsDraft): void {
  const error = validateRunOptionsParameter(container);
  if (error !== null) draft.unsupported.push(`these run options (${error})`);
  const options = container.docker?.run_options;
  for (const invalid of options === undefined ? [] : applyRunOptions(options, draft))
    draft.unsupported.push(`DockerInfo.run_options.${invalid.field} with ${describeInvalidOption(invalid)}`);
}

function findDuplicateTarget({ mounts }: OptionsDraft): string | undefined {
  const targets = mounts.map(({ target }) => target);
  return targets.find((target, index) => targets.indexOf(target) < index);
}

/** Returns the container's image reference, from either MesosInfo or DockerInfo. */
export function imageOf(container: ContainerInfo | undefined): string | undefined {
  return container?.mesos?.image?.docker?.name ?? container?.docker?.image;
}
