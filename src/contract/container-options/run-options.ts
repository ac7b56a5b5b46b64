// Reads DockerInfo.run_options, the typed form of the options of `docker run`.

import type { ContainerInfo, Parameter, RunOptions, RunOptionsMount } from "../types.ts";
import type { OptionsDraft } from "./draft.ts";
import * as set from "./setters.ts";
import { parseSignal } from "./signals.ts";

/**
 * Accompanies the field, because an older master or agent ignores an unknown field but refuses an unknown parameter.
 * The value is the version of RunOptions. As a framework's label, it asks for `Offer.takes_run_options`.
 */
export const RUN_OPTIONS_PARAMETER = { key: "tepui-run-options", value: "1" } as const satisfies Parameter;

export interface InvalidOption {
  readonly field: keyof RunOptions;
  readonly value: unknown;
  readonly expected: string;
}

type Item<Value> = Value extends readonly (infer Each)[] ? Each : Value;
type Setter<Value> = (value: Value, draft: OptionsDraft) => set.Expected;

const PROPAGATIONS = { UNKNOWN: undefined, HOST_TO_CONTAINER: "slave", BIDIRECTIONAL: "shared" } as const;

/** A new field does not compile until it has an entry here. */
const SETTERS: { readonly [Field in keyof RunOptions]-?: Setter<Item<NonNullable<RunOptions[Field]>>> } = {
  working_dir: set.setWorkingDir,
  stop_signal: (stopSignal, draft) =>
    parseSignal(`${stopSignal}`) === undefined
      ? "a signal number"
      : void Object.assign(draft, { stopSignal }),
  // The agent's container-spec applies it.
  interactive: () => undefined,
  mounts: addMount,
  cap_add: (name, draft) => set.addCapabilities([name], draft.addedCapabilities),
  cap_drop: (name, draft) => set.addCapabilities([name], draft.droppedCapabilities),
  dns_servers: (value, draft) => set.addDns("nameserver", value, draft),
  dns_options: (value, draft) => set.addDns("options", value, draft),
  dns_search: (value, draft) => set.addDns("search", value, draft),
  hosts: ({ name, address }, draft) => set.addHost(name, address, draft),
  groups: set.addGroup,
  init: (hasInit, { linux }) => void Object.assign(linux, { hasInit }),
  host_ipc: (sharesIpc, { linux }) => void Object.assign(linux, { sharesIpc }),
  host_pid: (sharesPids, { linux }) => void Object.assign(linux, { sharesPids }),
  pids_limit: set.setPidsLimit,
  read_only_root: (hasReadOnlyRoot, { linux }) => void Object.assign(linux, { hasReadOnlyRoot }),
  no_new_privileges: (isOn, { linux }) => void Object.assign(linux, { mayGainPrivileges: !isOn }),
  seccomp_profile: set.setSeccompProfile,
  shm_bytes: (shmBytes, { linux }) =>
    Number.isSafeInteger(shmBytes) && shmBytes > 0 ? void Object.assign(linux, { shmBytes }) : "a size",
  sysctls: ({ key, value }, draft) => set.setSysctl(key, value, draft),
  log_max_bytes: (maxBytes, draft) => setLogRotation({ maxBytes }, draft),
  log_max_files: (maxFiles, draft) =>
    maxFiles >= 1 && maxFiles < 1e6 ? setLogRotation({ maxFiles }, draft) : "a count from 1 to 999999",
  ulimits: ({ name, soft, hard }, draft) => set.setUlimit(name, `${soft}`, `${hard}`, draft),
  devices: set.addDevice,
  cdi_devices: set.addCdiDevice,
};

/** Adds the valid options to the draft, and returns the others. */
export function applyRunOptions(options: RunOptions, draft: OptionsDraft): readonly InvalidOption[] {
  return (Object.keys(SETTERS) as (keyof RunOptions)[]).flatMap((field) =>
    [options[field] ?? []].flat().flatMap((value) => {
      const expected = (SETTERS[field] as Setter<unknown>)(value, draft);
      return expected === undefined ? [] : { field, value, expected };
    }),
  );
}

export function describeInvalidOption({ value, expected }: Omit<InvalidOption, "field">): string {
  return `${JSON.stringify(value)}, where ${expected} is expected`;
}

/** Returns an error unless the container has both the field and its parameter, or neither. */
export function validateRunOptionsParameter(container: ContainerInfo | undefined): string | null {
  const { run_options, parameters } = container?.docker ?? {};
  const { key, value } = RUN_OPTIONS_PARAMETER;
  const parameter = parameters?.find((each) => each.key.trim() === key);
  if (run_options === undefined)
    return parameter === undefined ? null : `The Docker parameter "${key}" needs DockerInfo.run_options`;
  return parameter?.value === value
    ? null
    : `DockerInfo.run_options needs the Docker parameter "${key}" with the value "${value}"`;
}

function addMount(mount: RunOptionsMount, draft: OptionsDraft): set.Expected {
  const { type, target, source = "", read_only: readOnly = false, create_source: isMade = false } = mount;
  if (type === "TMPFS")
    return set.addTmpfs(target, [...(mount.tmpfs_options ?? []), ...(readOnly ? ["ro"] : [])], draft);
  if (type === "DOCKER_SOCKET") return set.addDockerSocket(target, draft);
  if (type !== "BIND") return "the type BIND, TMPFS or DOCKER_SOCKET";
  const propagation = PROPAGATIONS[mount.propagation?.mode ?? "UNKNOWN"] ?? "private";
  return set.addBindMount({ source, target, readOnly, isMade, propagation }, draft);
}

function setLogRotation(change: OptionsDraft["logRotation"], draft: OptionsDraft): undefined {
  draft.logRotation = { ...draft.logRotation, ...change };
}
