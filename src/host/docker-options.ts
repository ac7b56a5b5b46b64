// Exposes the agent's parser of Docker options to clients, so that invalid options are reported before a launch.
import { readParameters } from "../agents/wishes/docker-parameters.ts";
import { type Draft, newDraft } from "../agents/wishes/draft.ts";
import type { Parameter, Volume } from "../contract/types.ts";

export { readBytes } from "../agents/wishes/sizes.ts";

/** Returns what the agent expects instead of an invalid value, or null if the value is valid. */
export function expectedOf(option: Parameter): string | null {
  const [fault = ""] = draftOf([option]).faults;
  return /where (.*) is expected$/s.exec(fault)?.[1]?.replace(/,$/, "") ?? null;
}

/** Converts `volume` options to Mesos Volume messages. */
export function volumesOf(options: readonly Parameter[]): readonly Volume[] {
  return draftOf(options).mounts.flatMap((mount) => {
    if (mount.kind !== "host") return [];
    const { source, target, readOnly } = mount;
    return [{ container_path: target, host_path: source, mode: readOnly ? "RO" : "RW" }];
  });
}

function draftOf(options: readonly Parameter[]): Draft {
  const draft = newDraft();
  readParameters(options, draft);
  return draft;
}
