// Builds the CommandInfo of a task: command, user and URIs to fetch.
import type { CommandInfo, CommandInfoURI, Environment } from "../../../../contract/types.ts";
import type { AppDefinition, Artifact, PodContainer, PodDefinition } from "../../definitions/types.ts";
import { omitUndefined } from "./omit-undefined.ts";

export function commandOfApp(app: AppDefinition, environment: Environment): CommandInfo {
  return {
    ...commandLineOfApp(app),
    ...urisOf(app.fetch),
    ...omitUndefined({ user: app.user }),
    environment,
  };
}

/** With an image, `args` are passed to the image's entrypoint. */
function commandLineOfApp({ cmd = "", args = [], container }: AppDefinition): CommandInfo {
  if (args.length === 0) return cmd === "" ? { shell: false } : { shell: true, value: cmd };
  const value = container?.docker === undefined ? args[0] : undefined;
  return { shell: false, ...omitUndefined({ value }), arguments: args };
}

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

function urisOf(artifacts: readonly Artifact[] = []): { readonly uris?: readonly CommandInfoURI[] } {
  if (artifacts.length === 0) return {};
  return {
    uris: artifacts.map(({ uri, extract, executable, cache, destPath }) => ({
      value: uri,
      ...omitUndefined({ extract, executable, cache, output_file: destPath }),
    })),
  };
}
