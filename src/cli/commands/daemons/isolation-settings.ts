// Agent settings for seccomp and device access. The flags have the same names as in Mesos, where Mesos has them.
import { resolve } from "node:path";
import { DEFAULT_CDI_DIRS, type Isolation, parseAllowedDevices } from "../../../host/containers/isolation.ts";
import { type FlagsOf, type Setting, validated } from "../../flags/settings.ts";

export const isolationSettings = [
  {
    flags: "--seccomp-config-dir <path>",
    description: "directory of Docker-format seccomp profiles that tasks can select",
  },
  {
    flags: "--seccomp-profile-name <name>",
    description: 'profile in that directory for containers that select none, or "unconfined"',
    defaultText: "a built-in profile",
  },
  {
    flags: "--allowed-devices <json>",
    description: "devices that every container may access, in the format of Mesos' --allowed_devices",
    defaultText: "the standard devices",
    file: "json",
    parse: (text) => validated(text, parseAllowedDevices),
  },
  {
    flags: "--cdi-spec-dirs <paths>",
    description:
      "directories of Container Device Interface specs, whose GPUs are offered as the gpus resource",
    defaultText: DEFAULT_CDI_DIRS.join(","),
    separator: ",",
  },
] as const satisfies readonly Setting[];

export type IsolationFlags = FlagsOf<typeof isolationSettings>;

export function toIsolation(flags: IsolationFlags): Isolation {
  const { seccompConfigDir, seccompProfileName, allowedDevices, cdiSpecDirs } = flags;
  return {
    ...(seccompConfigDir === undefined ? {} : { seccompDir: resolve(seccompConfigDir) }),
    ...(seccompProfileName === undefined ? {} : { seccompProfile: seccompProfileName }),
    ...(allowedDevices === undefined ? {} : { allowedDevices: parseAllowedDevices(allowedDevices) }),
    ...(cdiSpecDirs === undefined ? {} : { cdiDirs: cdiSpecDirs.map((path) => resolve(path)) }),
  };
}
