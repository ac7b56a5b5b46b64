// Exposes the agent's parser of Docker options to clients, so that invalid options are reported before a launch.
import {
  parseDockerParameter,
  parseDockerParameters,
} from "../../contract/container-options/docker-parameters.ts";
import { newDraft, type OptionsDraft } from "../../contract/container-options/draft.ts";
import type { Parameter, Volume } from "../../contract/types.ts";

export { parseBytes } from "../../contract/container-options/docker-values.ts";

/** Returns what the agent expects instead of an invalid value, or null if the value is valid. */
export function expectedOptionValue(option: Parameter): string | null {
  return parseDockerParameter(option, newDraft())?.replace(/,$/, "") ?? null;
}

/** Converts `volume` options to Mesos Volume messages. */
export function volumesFromOptions(options: readonly Parameter[]): readonly Volume[] {
  return draftOf(options).mounts.flatMap((mount) => {
    if (mount.kind !== "host") return [];
    const { source, target, readOnly } = mount;
    return [{ container_path: target, host_path: source, mode: readOnly ? "RO" : "RW" }];
  });
}

function draftOf(options: readonly Parameter[]): OptionsDraft {
  const draft = newDraft();
  parseDockerParameters(options, draft);
  return draft;
}
