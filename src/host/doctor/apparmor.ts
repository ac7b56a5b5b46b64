// Checks the two AppArmor rules of Ubuntu that break an agent's features.
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Daemon } from "./daemon.ts";
import { type Finding, finding } from "./finding.ts";
import { readProgram } from "./programs.ts";

const USER_NAMESPACES_SYSCTL = "kernel.apparmor_restrict_unprivileged_userns";
/** No device can have a colon in its name, so `wg set` changes nothing. It reads the key before it looks for the device. */
const NO_DEVICE = "tepui:doctor";

export interface AppArmorHost {
  /** Empty if the file cannot be read. */
  read(path: string): Promise<string>;
  readonly run: typeof readProgram;
}

const THIS_HOST: AppArmorHost = {
  read: (path) => readFile(path, "latin1").catch(() => ""),
  run: readProgram,
};

/** Finds only warnings, because the agent runs tasks under both rules. */
export async function checkAppArmor(
  { runtime, dataDirectory }: Pick<Daemon, "runtime" | "dataDirectory">,
  host: AppArmorHost = THIS_HOST,
): Promise<readonly Finding[]> {
  return [
    ...(runtime?.containerdAddress == null ? [] : await checkUserNamespaces(host)),
    ...(dataDirectory === null ? [] : await checkWireguardKey(host, dataDirectory)),
  ];
}

async function checkUserNamespaces({ read }: AppArmorHost): Promise<readonly Finding[]> {
  const value = await read(`/proc/sys/${USER_NAMESPACES_SYSCTL.replace(".", "/")}`);
  if (value.trim() !== "1") return [];
  const file = "/etc/sysctl.d/60-tepui-builds.conf";
  return [
    finding(
      "apparmor",
      "warning",
      `${USER_NAMESPACES_SYSCTL} is 1, so BuildKit cannot run docker build here`,
      {
        fix: "If this agent is to build images, turn the restriction off. Every program on the host can then create user namespaces.",
        commands: [`echo '${USER_NAMESPACES_SYSCTL} = 0' | sudo tee ${file}`, `sudo sysctl --load ${file}`],
      },
    ),
  ];
}

/** Asks wg itself, because the profile may have local additions, loaded or not. */
async function checkWireguardKey(
  { read, run }: AppArmorHost,
  workDirectory: string,
): Promise<readonly Finding[]> {
  if (!/^wg \(enforce\)$/m.test(await read("/sys/kernel/security/apparmor/profiles"))) return [];
  const key = join(workDirectory, "cluster-network", "wireguard.key");
  const result = await run("wg", ["set", NO_DEVICE, "private-key", key]);
  if (result?.ok !== false || !result.error.includes("fopen: Permission denied")) return [];
  const rule = `"${key}" r,`.replaceAll("'", "'\\''");
  return [
    finding(
      "apparmor",
      "warning",
      `the profile of wg denies reading ${key}, so the cluster network cannot be encrypted`,
      {
        fix: "Allow that file. By default, wg may read keys only below /etc/wireguard.",
        commands: [
          `echo '${rule}' | sudo tee -a /etc/apparmor.d/local/wg`,
          "sudo apparmor_parser --replace /etc/apparmor.d/wg",
        ],
      },
    ),
  ];
}
