// A config file on the wire: a volume of the driver `config`, whose content is `source.secret`, by value or by reference.
// It needs no field that Mesos lacks, and an agent that does not know the driver rejects the task.
import type { Secret, Volume } from "./types.ts";

export const CONFIG_DRIVER = "config";

/** Readable by every user, because many images switch to another user after they start. */
export const CONFIG_MODE_DEFAULT = "0444";

/** Permission bits in octal, without setuid, setgid or the sticky bit. */
export const CONFIG_MODE = /^0?[0-7]{3}$/;

export interface ConfigFileOptions {
  readonly containerPath: string;
  readonly mode?: string;
  /** How the secret's value is encoded. Store entries are text, so a binary file in a store needs base64. */
  readonly encoding?: "base64";
  /** The owner, instead of the task's user. Needs an image. */
  readonly uid?: string;
}

export function configFileVolume(
  { containerPath, mode, encoding, uid }: ConfigFileOptions,
  secret: Secret,
): Volume {
  const parameter = Object.entries({ mode, encoding, uid }).flatMap(([key, value]) =>
    value === undefined ? [] : { key, value },
  );
  const docker_volume = { driver: CONFIG_DRIVER, name: "config", driver_options: { parameter } };
  return {
    container_path: containerPath,
    mode: "RO",
    source: { type: "DOCKER_VOLUME", docker_volume, secret },
  };
}
