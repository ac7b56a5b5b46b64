// Parses DockerInfo.parameters, the options of `docker run`, into the same container options as Mesos' own messages.
// docs/guides/containers.md lists them.
import type { Parameter } from "../../contract/types.ts";
import { pushAll } from "../../kernel/lists.ts";
import { isNetworkParameter } from "../networks/wishes.ts";
import { capabilityNamed } from "./capabilities.ts";
import { readMountOption } from "./docker-mounts.ts";
import type { Draft } from "./draft.ts";
import { HOSTNAME } from "./hostname.ts";
import { limitNamed } from "./rlimits.ts";
import { readBytes, readSwitch } from "./sizes.ts";
import { hasTerminal } from "./terminal.ts";
import { readTemporary, readVolume } from "./volume-texts.ts";

/** @returns a description of the expected format if the value is invalid */
type Reader = (value: string, draft: Draft) => string | undefined;

/** Accepted and ignored: these matter only to the Docker daemon and its listings. */
const NOTES = ["annotation", "label", "log-driver", "log-opt", "name", "pull", "quiet", "rm", "sig-proxy"];

const readers: ReadonlyMap<string, Reader> = new Map<string, Reader>([
  ...NOTES.map((key) => [key, () => undefined] as const),
  ["add-host", readHost],
  ["cap-add", (value, draft) => readCapability(value, draft.addedCapabilities)],
  ["cap-drop", (value, draft) => readCapability(value, draft.droppedCapabilities)],
  ["cpus", readCpus],
  ["device", readDevice],
  ["dns", (value, draft) => readDns("nameserver", value, draft)],
  ["dns-search", (value, draft) => readDns("search", value, draft)],
  ["dns-option", (value, draft) => readDns("options", value, draft)],
  ["dns-opt", (value, draft) => readDns("options", value, draft)],
  ["entrypoint", text("entrypoint")],
  ["env", readVariable],
  ["group-add", readGroup],
  ["hostname", readHostname],
  ["init", flag("hasInit")],
  ["ipc", readIpc],
  ["memory", (value, { limits }) => readSize(value, limits, "memoryBytes")],
  ["memory-reservation", (value, { limits }) => readSize(value, limits, "softMemoryBytes")],
  ["mount", readMountOption],
  ["pid", readPid],
  ["pids-limit", readPids],
  ["privileged", flag("privileged")],
  ["read-only", flag("hasReadOnlyRoot")],
  ["security-opt", readSecurity],
  ["shm-size", (value, { linux }) => readSize(value, linux, "shmBytes")],
  ["sysctl", readSysctl],
  ["tmpfs", readTemporary],
  // Only validated here; terminal.ts applies it.
  ["tty", (value) => (readSwitch(value) === undefined ? "true or false" : undefined)],
  ["ulimit", readLimit],
  ["user", text("user")],
  ["volume", readVolume],
  ["workdir", readFolder],
]);

export function readParameters(parameters: readonly Parameter[], draft: Draft): void {
  for (const { key, value } of parameters.filter((parameter) => !isNetworkParameter(parameter.key))) {
    const reader = readers.get(key.trim());
    const name = `DockerInfo.parameters "${key}"`;
    // Supported only with a terminal, because otherwise the container has no input.
    if (key.trim() === "interactive" && hasTerminal(parameters)) continue;
    if (reader === undefined) draft.faults.push(name);
    else {
      const expected = reader(value, draft);
      if (expected !== undefined) draft.faults.push(`${name} with "${value}", where ${expected} is expected`);
    }
  }
}

function text(key: "entrypoint" | "user"): Reader {
  return (value, draft) => {
    if (value.trim() === "") return "a non-empty string";
    draft[key] = value.trim();
    return undefined;
  };
}

function flag(key: "hasInit" | "privileged" | "hasReadOnlyRoot"): Reader {
  return (value, { linux }) => {
    const isOn = readSwitch(value);
    if (isOn === undefined) return "true or false";
    linux[key] = isOn;
    return undefined;
  };
}

function readSize<Key extends string>(
  value: string,
  sizes: { [Name in Key]?: number },
  key: Key,
): string | undefined {
  const bytes = readBytes(value);
  if (bytes === undefined || bytes === 0) return 'a size such as "512m"';
  sizes[key] = bytes;
  return undefined;
}

function readGroup(value: string, { linux }: Draft): string | undefined {
  if (!/^[\w.-]+$/.test(value.trim())) return "a group name or id";
  linux.groups = [...(linux.groups ?? []), value.trim()];
  return undefined;
}

function readHostname(value: string, { linux }: Draft): string | undefined {
  if (!HOSTNAME.test(value.trim())) return "a host name";
  linux.hostname = value.trim();
  return undefined;
}

/** `NAME=value`. A name alone is rejected, because Docker would take the value from its own environment. */
function readVariable(value: string, { environment }: Draft): string | undefined {
  const [name = ""] = value.split("=", 1);
  if (name === "" || name === value) return "NAME=value";
  environment[name] = value.slice(name.length + 1);
  return undefined;
}

function readCapability(value: string, list: string[]): string | undefined {
  const names = value.split(",").map(capabilityNamed);
  const known = names.filter((name) => name !== undefined);
  if (known.length < names.length) return 'a capability such as "NET_ADMIN"';
  pushAll(list, known);
  return undefined;
}

function readCpus(value: string, { limits }: Draft): string | undefined {
  const millis = Math.round(Number(value) * 1000);
  if (!(millis > 0 && Number.isSafeInteger(millis))) return "a number of CPUs";
  limits.cpuQuotaMillis = millis;
  return undefined;
}

/** 0 and -1 mean no limit. */
function readPids(value: string, { limits }: Draft): string | undefined {
  if (!/^\s*(-1|\d{1,9})\s*$/.test(value)) return "an integer";
  limits.pids = Math.max(0, Number(value));
  return undefined;
}

/** `nofile=1024:4096`, `nofile=4096`. */
function readLimit(value: string, { linux }: Draft): string | undefined {
  const match = /^\s*(\w+)\s*=\s*(-1|\d+)(?::(-1|\d+))?\s*$/.exec(value);
  const [, name = "", soft = "", hard = soft] = match ?? [];
  const limit = limitNamed(name, soft, hard);
  if (limit === undefined) return 'a limit such as "nofile=1024:4096"';
  linux.rlimits = [...(linux.rlimits ?? []).filter(({ type }) => type !== limit.type), limit];
  return undefined;
}

/** `/dev/x`, `/dev/x:/dev/y`, `/dev/x:rw`, `/dev/x:/dev/y:r`. */
function readDevice(value: string, { linux }: Draft): string | undefined {
  const [source = "", second = "", third] = value.trim().split(":");
  const isTarget = second.startsWith("/");
  const access = third ?? (isTarget || second === "" ? "rwm" : second);
  if (!source.startsWith("/") || !/^[rwm]{1,3}$/.test(access)) {
    const cdi = /^[\w.-]+\/[\w.-]+=[\w.:-]+$/.test(value.trim());
    if (!cdi) return 'a device such as "/dev/fuse" or "vendor.com/class=name"';
    linux.cdiDevices = [...(linux.cdiDevices ?? []), value.trim()];
    return undefined;
  }
  linux.devices = [...(linux.devices ?? []), { source, target: isTarget ? second : source, access }];
  return undefined;
}

/** `name:address`; an IPv6 address may have colons. */
function readHost(value: string, { linux }: Draft): string | undefined {
  const match = /^\s*([\w.-]+)[:=]\[?([\da-fA-F:.]+)\]?\s*$/.exec(value);
  const [, name = "", address = ""] = match ?? [];
  if (match === null) return "name:address";
  linux.hosts = [...(linux.hosts ?? []), [address, name]];
  return undefined;
}

function readDns(word: string, value: string, { linux }: Draft): string | undefined {
  if (!/^[\w.:%-]+$/.test(value.trim())) return "one name or address";
  linux.dns = [...(linux.dns ?? []), `${word} ${value.trim()}`];
  return undefined;
}

function readIpc(value: string, { linux }: Draft): string | undefined {
  if (value !== "host" && value !== "private" && value !== "shareable") return '"host" or "private"';
  linux.sharesIpc = value === "host";
  return undefined;
}

function readPid(value: string, { linux }: Draft): string | undefined {
  if (value !== "host") return '"host"';
  linux.sharesPids = true;
  return undefined;
}

function readSysctl(value: string, { linux }: Draft): string | undefined {
  const [name = ""] = value.split("=", 1);
  if (!/^[\w./-]+$/.test(name) || name === value) return "name=value";
  linux.sysctls = { ...linux.sysctls, [name]: value.slice(name.length + 1) };
  return undefined;
}

function readFolder(value: string, draft: Draft): string | undefined {
  if (!value.trim().startsWith("/")) return "an absolute path";
  draft.workingFolder = value.trim();
  return undefined;
}

/** Containers run without SELinux labels and AppArmor profiles, so only the options that disable them are accepted. */
function readSecurity(value: string, { linux }: Draft): string | undefined {
  const [name = "", setting = ""] = value.trim().split(/[=:](.*)/s);
  if (name === "no-new-privileges") {
    const isOn = readSwitch(setting);
    if (isOn === undefined) return '"no-new-privileges:true"';
    linux.mayGainPrivileges = !isOn;
    return undefined;
  }
  if (name === "seccomp" && setting !== "" && !setting.includes("/")) {
    linux.seccomp = setting;
    return undefined;
  }
  const isWithout = (name === "apparmor" && setting === "unconfined") || value.trim() === "label=disable";
  return isWithout ? undefined : '"no-new-privileges", "seccomp=unconfined" or a profile of the agent';
}
