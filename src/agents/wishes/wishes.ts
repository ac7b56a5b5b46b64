// Parses all container options from a task's or executor's CommandInfo and ContainerInfo, and collects the unsupported
// ones.
import type { CommandInfo, ContainerInfo } from "../../contract/types.ts";
import { pushAll } from "../../kernel/lists.ts";
import { networkAsked } from "../networks/wishes.ts";
import { changedCapabilities } from "./capabilities.ts";
import { readParameters } from "./docker-parameters.ts";
import { type Draft, newDraft } from "./draft.ts";
import { HOSTNAME } from "./hostname.ts";
import { readLinuxInfo } from "./linux-info.ts";
import { forPlainProcess } from "./plain.ts";
import { readLimits } from "./rlimits.ts";
import { loginsOf, variablesOf } from "./secrets.ts";
import { readVolumes, type Sandboxes } from "./volumes.ts";

/** The entries of `unsupported` are phrased to follow "This agent does not support: ". */
export type Wishes = Omit<Draft, "addedCapabilities" | "droppedCapabilities">;

/** @param hasImage false for a plain process */
export function wishesOf(
  command: CommandInfo,
  container: ContainerInfo | undefined,
  hasImage: boolean,
  sandboxes: Sandboxes,
): Wishes {
  const draft = newDraft();
  const { variables, faults } = variablesOf(command);
  pushAll(draft.faults, faults);
  Object.assign(draft.environment, variables);
  if (container !== undefined) readContainer(container, sandboxes, draft);
  if (!hasImage) return forPlainProcess(draft);
  const twice = repeatedTarget(draft);
  if (twice !== undefined) draft.faults.push(`two volumes at "${twice}"`);
  return draft;
}

function readContainer(container: ContainerInfo, sandboxes: Sandboxes, draft: Draft): void {
  const { docker, hostname = "", linux_info, rlimit_info } = container;
  // If the container has its own network, the network sets the hostname.
  const isNamed = networkAsked(container, null).network !== undefined;
  if (HOSTNAME.test(hostname)) Object.assign(draft.linux, isNamed ? {} : { hostname });
  else if (hostname !== "") draft.faults.push(`the host name "${hostname}"`);
  if (docker?.privileged === true) draft.linux.privileged = true;
  const logins = loginsOf(container.mesos?.image, draft.faults);
  if (logins !== undefined) draft.imageLogins = logins;
  readVolumes(container, sandboxes, draft);
  readParameters(docker?.parameters ?? [], draft);
  const capabilities = changedCapabilities(draft.addedCapabilities, draft.droppedCapabilities);
  if (capabilities !== undefined) draft.linux.capabilities = capabilities;
  if (linux_info !== undefined) readLinuxInfo(linux_info, draft);
  if (rlimit_info !== undefined) readLimits(rlimit_info, draft);
}

function repeatedTarget({ mounts }: Draft): string | undefined {
  const targets = mounts.map(({ target }) => target);
  return targets.find((target, index) => targets.indexOf(target) < index);
}
