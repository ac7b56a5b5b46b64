// Builds the fields that apps and jobs share from the flags of `tepui service run` and `tepui job run`.
import type { AppHostVolume, ConfigFile, NamedVolume } from "../../frameworks/shared/definitions/types.ts";
import { omitUndefined } from "../../frameworks/shared/tasks/omit-undefined.ts";
import { gpuDefaults } from "../../kernel/agents/gpu-defaults.ts";
import { type ContainerFlags, toContainerFields, toNamedVolumes } from "./container-flags.ts";
import { positiveNumber, type Setting } from "./settings.ts";
import { megabytes } from "./sizes.ts";

const SIZE_DEFAULT = { cpus: 0.1, mem: 128 };

/** `--cpus` and `--mem`. They have no `default`, because it depends on `--gpus`. */
export function sizeSettings(unit: "task" | "instance", usual = SIZE_DEFAULT) {
  return [
    {
      flags: "--cpus <n>",
      description: `CPUs per ${unit}`,
      defaultText: `${usual.cpus}, or ${gpuDefaults(1)?.cpus} per GPU`,
      parse: positiveNumber,
    },
    {
      flags: "--mem <size>",
      description: `memory per ${unit}, in MB or as in 4G`,
      defaultText: `${usual.mem}, or ${gpuDefaults(1)?.mem} per GPU`,
      parse: megabytes,
    },
  ] as const satisfies readonly Setting[];
}

export interface WorkloadFlags extends ContainerFlags {
  readonly cpus?: number;
  readonly mem?: number;
  readonly user?: string;
}

interface WorkloadFields {
  readonly cmd?: string;
  readonly args?: readonly string[];
  readonly cpus?: number;
  readonly mem?: number;
  readonly gpus?: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly user?: string;
  readonly configs?: readonly ConfigFile[];
}

/** @param argv a single argument is a shell command line, unless there is an entrypoint */
export function toWorkloadFields(argv: readonly string[], flags: WorkloadFlags): WorkloadFields {
  const { cpus, mem, gpus, entrypoint, user } = flags;
  const { environment } = toContainerFields(flags);
  const [line, ...others] = argv;
  const isLine = others.length === 0 && entrypoint === undefined;
  return {
    ...(line === undefined ? {} : isLine ? { cmd: line } : { args: argv }),
    // With GPUs, the server decides.
    ...(flags.gpus ? {} : SIZE_DEFAULT),
    ...omitUndefined({ cpus, mem, gpus, env: environment, user, configs: flags.configFile }),
  };
}

/** With an image, host paths are passed as Docker parameters instead. */
export function toMounts(flags: ContainerFlags): readonly (AppHostVolume | NamedVolume)[] {
  const volumes = toContainerFields({ ...flags, configFile: [] }).container?.volumes ?? [];
  const hostPaths = volumes.map(
    ({ container_path, host_path = "", mode }): AppHostVolume => ({
      containerPath: container_path,
      hostPath: host_path,
      mode: mode === "RO" ? "RO" : "RW",
    }),
  );
  const named = toNamedVolumes(flags).map(
    ({ containerPath, name, readOnly, noCopy, driver }): NamedVolume => ({
      containerPath,
      name,
      mode: readOnly === true ? "RO" : "RW",
      ...(noCopy === true ? { noCopy } : {}),
      ...(driver && { driver }),
    }),
  );
  return [...hostPaths, ...named];
}

/** @param name the value of `--network` */
export function toNetwork(name: string) {
  if (name === "host") return { mode: "host" } as const;
  return name === "bridge" ? ({ mode: "container/bridge" } as const) : ({ mode: "container", name } as const);
}

export function toDockerSpec(image: string, flags: ContainerFlags) {
  const { parameters = [], privileged = false } = toContainerFields(flags).container?.docker ?? {};
  return { image, parameters, privileged };
}
