// Reads an OpenStack instance's identity from its config drive. The metadata service is never queried, because on
// other networks any host could respond at its address.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Attribute } from "../../contract/types.ts";
import { errorMessage } from "../../kernel/errors.ts";
import type { Logger } from "../../kernel/ports.ts";
import type { FaultDomain } from "../../state/model.ts";

/** The label of a vfat drive may be in uppercase. */
const DEVICES = ["/dev/disk/by-label/config-2", "/dev/disk/by-label/CONFIG-2"];
const METADATA = "openstack/latest/meta_data.json";
const MOUNT_TIMEOUT_MS = 60_000;

/** The fields are named after the attributes that they become. */
export interface Instance {
  readonly zone?: string;
  readonly instance_id?: string;
}

export interface AgentTopology {
  readonly attributes: readonly Attribute[];
  readonly domain: FaultDomain | null;
}

/**
 * @param configured the value of `--config-drive`
 * @throws Error if the configured drive is unreadable. A detected one causes only a warning.
 */
export async function readConfigDrive(configured: string | undefined, logger: Logger): Promise<Instance> {
  const path = configured?.trim() ?? DEVICES.find((device) => existsSync(device));
  if (path === undefined || path.toLowerCase() === "none") return {};
  try {
    const { availability_zone: zone, uuid } = JSON.parse(await readMetadata(path));
    return { ...(isName(zone) && { zone: zone.trim() }), ...(isName(uuid) && { instance_id: uuid.trim() }) };
  } catch (error) {
    const reason = errorMessage(error);
    if (configured !== undefined)
      throw new Error(`--config-drive: cannot read ${METADATA} from ${path}: ${reason}`);
    logger.warn("cannot read the config drive", { path, reason });
    return {};
  }
}

/**
 * Adds what the flags leave unset.
 * @param region the masters' region. Without it the zone is only an attribute, because masters without a fault domain
 * reject an agent that has one.
 */
export function withInstance(
  { attributes, domain }: AgentTopology,
  instance: Instance,
  region?: string,
): AgentTopology {
  const detected = Object.entries(instance)
    .filter(([name]) => !attributes.some((each) => each.name === name))
    .map(([name, value]): Attribute => ({ name, type: "TEXT", text: { value } }));
  const { zone } = instance;
  return {
    attributes: [...attributes, ...detected],
    domain: domain ?? (region === undefined || zone === undefined ? null : { region, zone }),
  };
}

async function readMetadata(path: string): Promise<string> {
  if ((await stat(path)).isDirectory()) return await readFile(join(path, METADATA), "utf8");
  // The drive also holds the user data. In a private mount namespace, no task sees it and no mount is left behind.
  const script = `mount -r -t iso9660,vfat -- "$0" /mnt && cat /mnt/${METADATA}`;
  const args = ["--mount", "sh", "-c", script, path];
  return (await promisify(execFile)("unshare", args, { timeout: MOUNT_TIMEOUT_MS })).stdout;
}

function isName(value: unknown): value is string {
  return typeof value === "string" && value.trim() !== "";
}
