// Generates cloud-init user data, which installs and starts Tepui at a machine's first boot.
import { stringify } from "yaml";
import { type BootPlan, bootScript } from "./boot-script.ts";
import type { Files } from "./machines.ts";

/** Nova's limit, which applies after Base64 encoding. */
const USER_DATA_BYTES_MAX = 65_535;
/** Room for the volume ID that Heat inserts. */
const RESERVED_BYTES = 64;
const BOOT_SCRIPT = "/run/tepui-first-boot";

export interface UserDataPlan extends Omit<BootPlan, "isMaster"> {
  /** A master's files for /etc/tepui. */
  readonly masterFiles?: Files;
}

/** @throws Error if Nova would reject the result for its size */
export function userData({ masterFiles, ...plan }: UserDataPlan): string {
  const files = [
    ...Object.entries(masterFiles ?? {}).map(([name, content]) => [`/etc/tepui/${name}`, content]),
    [BOOT_SCRIPT, bootScript({ ...plan, isMaster: masterFiles !== undefined })],
  ];
  const text = `#cloud-config\n${formatYaml({
    write_files: files.map(([path, content]) => ({ path, permissions: "0600", content })),
    runcmd: [["sh", BOOT_SCRIPT]],
  })}`;
  const bytes = Buffer.from(text).toString("base64").length + RESERVED_BYTES;
  if (bytes > USER_DATA_BYTES_MAX)
    throw new Error(
      `the user data has ${bytes} bytes in Base64, and OpenStack accepts ${USER_DATA_BYTES_MAX}`,
    );
  return text;
}

/** cloud-init and Heat read YAML 1.1, in which more unquoted words are booleans, numbers or dates. */
export function formatYaml(value: object): string {
  return stringify(value, { version: "1.1", lineWidth: 0, aliasDuplicateObjects: false });
}
