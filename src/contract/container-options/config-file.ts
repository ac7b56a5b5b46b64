// Parses a config file: a volume of the driver `config` (see contract/config-file.ts).
import { CONFIG_MODE, CONFIG_MODE_DEFAULT } from "../config-file.ts";
import type { Volume } from "../types.ts";
import { secretBytes } from "./secrets.ts";
import type { SecretMount } from "./types.ts";

/** @returns the mount, or a description of the unsupported request */
export function configFileMount({ source, mode: access }: Volume, target: string): SecretMount | string {
  const parameters = source?.docker_volume?.driver_options?.parameter ?? [];
  const options = Object.fromEntries(parameters.map(({ key, value }) => [key, value]));
  const { mode = CONFIG_MODE_DEFAULT, encoding, uid, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `a config file with the option "${unknown}"`;
  if (access !== "RO") return "a writable config file";
  if (!CONFIG_MODE.test(mode)) return `a config file with the mode "${mode}"`;
  if (encoding !== undefined && encoding !== "base64") return `a config file with the encoding "${encoding}"`;
  if (uid !== undefined && !/^\d{1,9}$/.test(uid)) return `a config file with the uid "${uid}"`;
  const bytes = secretBytes(source?.secret);
  if (typeof bytes === "string") return bytes;
  // As in MIME, the decoder skips characters outside the base64 alphabet.
  const content = encoding === undefined ? bytes : Buffer.from(bytes.toString("latin1"), "base64");
  const attributes = { configMode: Number.parseInt(mode, 8), ...(uid !== undefined && { uid: Number(uid) }) };
  return { kind: "secret", target, data: content.toString("base64"), ...attributes };
}
