// Writes a task's RunOptions as Docker parameters, for an offer whose agent or masters are too old for the typed fields.
import {
  DOCKER_SOCKET_PARAMETER,
  parseDockerParameters,
} from "../../../contract/container-options/docker-parameters.ts";
import { newDraft } from "../../../contract/container-options/draft.ts";
import { applyRunOptions, RUN_OPTIONS_PARAMETER } from "../../../contract/container-options/run-options.ts";
import type { Parameter, RunOptions, RunOptionsMount, TaskInfo } from "../../../contract/types.ts";
import { isDeepEqual } from "../../../kernel/deep-equal.ts";

type Value = string | number | boolean | undefined;

const PROPAGATIONS = { UNKNOWN: "rprivate", HOST_TO_CONTAINER: "rslave", BIDIRECTIONAL: "rshared" } as const;

/** Returns null if the parameters would mean something else, because a path contains one of their separators. */
export function withoutRunOptions<Task extends Pick<TaskInfo, "container">>(task: Task): Task | null {
  const { container } = task;
  if (container?.docker?.run_options === undefined) return task;
  const { run_options: options, parameters: own = [], ...docker } = container.docker;
  const written = parametersOf(options);
  const [meant, parsed] = [newDraft(), newDraft()];
  applyRunOptions(options, meant);
  parseDockerParameters(written, parsed);
  if (!isDeepEqual(meant, parsed)) return null;
  const parameters = [...own.filter(({ key }) => key !== RUN_OPTIONS_PARAMETER.key), ...written];
  return { ...task, container: { ...container, docker: { ...docker, parameters } } };
}

function parametersOf(options: RunOptions): readonly Parameter[] {
  const { host_ipc, log_max_bytes, mounts = [], devices = [], cdi_devices = [] } = options;
  const values: Readonly<Record<string, Value | readonly Value[]>> = {
    workdir: options.working_dir,
    "stop-signal": options.stop_signal,
    interactive: options.interactive,
    "cap-add": options.cap_add,
    "cap-drop": options.cap_drop,
    dns: options.dns_servers,
    "dns-option": options.dns_options,
    "dns-search": options.dns_search,
    "add-host": options.hosts?.map(({ name, address }) => `${name}:${address}`),
    "group-add": options.groups,
    init: options.init,
    ipc: host_ipc === undefined ? undefined : host_ipc ? "host" : "private",
    pid: options.host_pid ? "host" : undefined,
    "pids-limit": options.pids_limit,
    "read-only": options.read_only_root,
    "security-opt": [
      pair("no-new-privileges", options.no_new_privileges),
      pair("seccomp", options.seccomp_profile),
    ],
    "shm-size": options.shm_bytes,
    sysctl: options.sysctls?.map(({ key, value }) => pair(key, value)),
    "log-opt": [
      pair("max-size", log_max_bytes === 0 ? -1 : log_max_bytes),
      pair("max-file", options.log_max_files),
    ],
    ulimit: options.ulimits?.map(({ name, soft, hard }) => `${name}=${soft}:${hard}`),
    device: [...devices.map(({ source, target, access }) => `${source}:${target}:${access}`), ...cdi_devices],
  };
  const others = Object.entries(values).flatMap(([key, list]) =>
    [list].flat().flatMap((value) => (value === undefined ? [] : { key, value: `${value}` })),
  );
  return [...mounts.map(mountParameter), ...others];
}

function pair(name: string, value: Value): string | undefined {
  return value === undefined ? undefined : `${name}=${value}`;
}

function mountParameter(mount: RunOptionsMount): Parameter {
  const { type, source, target, read_only, create_source, tmpfs_options = [] } = mount;
  if (type === "TMPFS") return { key: "tmpfs", value: `${target}:${tmpfs_options.join(",")}` };
  if (type === "DOCKER_SOCKET") return { key: DOCKER_SOCKET_PARAMETER, value: target };
  const propagation = PROPAGATIONS[mount.propagation?.mode ?? "UNKNOWN"];
  if (create_source)
    return { key: "volume", value: `${source}:${target}:${read_only ? "ro" : "rw"},${propagation}` };
  const flags = `ro=${read_only === true},bind-propagation=${propagation},bind-create-src=false`;
  return { key: "mount", value: `type=bind,source=${source},target=${target},${flags}` };
}
