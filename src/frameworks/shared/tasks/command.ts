// Builds the CommandInfo of a task: command, user and URIs to fetch.
import type { CommandInfo, CommandInfoURI, Environment } from "../../../contract/types.ts";
import type { Artifact, TaskDefinition } from "../definitions/types.ts";
import { omitUndefined } from "./omit-undefined.ts";

export function commandInfoOf(definition: TaskDefinition, environment: Environment): CommandInfo {
  return {
    ...commandLineOf(definition),
    ...urisOf(definition.fetch),
    ...omitUndefined({ user: definition.user }),
    environment,
  };
}

/** With an image, `args` are passed to the image's entrypoint. */
function commandLineOf({ cmd = "", args = [], container }: TaskDefinition): CommandInfo {
  if (args.length === 0) return cmd === "" ? { shell: false } : { shell: true, value: cmd };
  const value = container?.docker === undefined ? args[0] : undefined;
  return { shell: false, ...omitUndefined({ value }), arguments: args };
}

export function urisOf(artifacts: readonly Artifact[] = []): { readonly uris?: readonly CommandInfoURI[] } {
  if (artifacts.length === 0) return {};
  return {
    uris: artifacts.map(({ uri, extract, executable, cache, destPath }) => ({
      value: uri,
      ...omitUndefined({ extract, executable, cache, output_file: destPath }),
    })),
  };
}
