// Combines a task's command with the image's Entrypoint and Cmd.
import { type ContainerSpec, RuntimeFailure } from "../../../runtime.ts";
import type { ReadyImage } from "../images/image-store.ts";

/** @throws RuntimeFailure if neither the task nor the image specifies a command */
export function argvOf({ argv, imageCommand }: ContainerSpec, image: ReadyImage): readonly string[] {
  if (imageCommand === undefined) return argv;
  const { entrypoint, command } = image.settings;
  const combined =
    argv.length === 0 ? [...entrypoint, ...command] : [...commandPrefix(image, imageCommand), ...argv];
  if ((combined[0] ?? "") !== "") return combined;
  throw new RuntimeFailure(
    "command-not-found",
    `neither the task nor the image ${image.name} specifies a command`,
  );
}

function commandPrefix({ settings }: ReadyImage, imageCommand: "entrypoint" | "program"): readonly string[] {
  if (settings.entrypoint.length > 0 || imageCommand === "entrypoint") return settings.entrypoint;
  return settings.command.slice(0, 1);
}
