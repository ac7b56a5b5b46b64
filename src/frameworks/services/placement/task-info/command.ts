// Builds the CommandInfo of a task: command, user and URIs to fetch.
import type { CommandInfo, Environment } from "../../../../contract/types.ts";
import { urisOf } from "../../../shared/tasks/command.ts";
import { omitUndefined } from "../../../shared/tasks/omit-undefined.ts";
import type { PodContainer, PodDefinition } from "../../definitions/types.ts";

export function commandOfContainer(
  pod: PodDefinition,
  container: PodContainer,
  environment: Environment,
): CommandInfo {
  const user = container.user ?? pod.user;
  return {
    ...commandLineOfContainer(container),
    ...urisOf(container.artifacts),
    ...omitUndefined({ user }),
    environment,
  };
}

function commandLineOfContainer({ exec, image }: PodContainer): CommandInfo {
  if (exec === undefined) return { shell: false };
  if ("shell" in exec.command) return { shell: true, value: exec.command.shell };
  const { argv } = exec.command;
  const setsEntrypoint = image === undefined || exec.overrideEntrypoint === true;
  return { shell: false, ...omitUndefined({ value: setsEntrypoint ? argv[0] : undefined }), arguments: argv };
}
