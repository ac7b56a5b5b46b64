// Validates the HostConfig of a create or update request, with Docker's messages where Docker has the same rule.
import { parseCapability } from "../../../../contract/container-options/capabilities.ts";
import { parseDockerParameters } from "../../../../contract/container-options/docker-parameters.ts";
import { newDraft } from "../../../../contract/container-options/draft.ts";
import { describeInvalidOption } from "../../../../contract/container-options/run-options.ts";
import type { Parameter } from "../../../../contract/types.ts";
import { ipVersionOf } from "../../../../kernel/address.ts";
import { isGpuDevice, parseGpuType } from "../../../../kernel/agents/gpu-type.ts";
import { partition } from "../../../../kernel/lists.ts";
import { invalid } from "../../http/errors.ts";
import type { ContainerDefinition } from "../../model.ts";
import type { DeviceRequest, HostConfig, RestartPolicy } from "../api-types.ts";
import { isAnyGpu } from "../resources.ts";
import { findInvalidField, HOST_GATEWAY } from "../run-options.ts";
import type { Warn } from "./decode.ts";
import { LOG_OPTIONS } from "./log-config.ts";

/** A decoded HostConfig, before the defaults. */
export type RequestedHostConfig = Partial<Omit<HostConfig, "RestartPolicy">> & {
  readonly RestartPolicy?: { readonly Name?: string; readonly MaximumRetryCount?: number };
};

const RESTART_POLICIES = ["no", "always", "on-failure", "unless-stopped"] as const;
const MEMORY_BYTES_MIN = 6 * 2 ** 20;
const CFS_US = { min: 1_000, max: 1_000_000 };
const NANO_CPUS_MIN = 10_000_000;

export function completeHostConfig(given: RequestedHostConfig, warn: Warn): HostConfig {
  const { NetworkMode = "default", PortBindings = {}, CapAdd, CapDrop } = given;
  const host: HostConfig = {
    AutoRemove: false,
    PublishAllPorts: false,
    ...given,
    NetworkMode: NetworkMode === "default" ? "bridge" : NetworkMode,
    RestartPolicy: parseRestartPolicy(given.RestartPolicy),
    PortBindings: Object.fromEntries(
      Object.entries(PortBindings).map(([port, bindings]) => [
        port,
        bindings?.map(({ HostIp = "", HostPort = "" }) => ({ HostIp, HostPort })) ?? null,
      ]),
    ),
  };
  if (host.AutoRemove && host.RestartPolicy.Name !== "no")
    throw invalid("can't create 'AutoRemove' container with restart policy");
  if ((host.ShmSize ?? 0) < 0) throw invalid("SHM size can not be less than 0");
  if (NetworkMode === "host" && Object.keys(PortBindings).length > 0)
    warn("Published ports are discarded when using host network mode");
  validateLimits(host, warn);
  validateCapabilities("CapAdd", CapAdd);
  validateCapabilities("CapDrop", CapDrop);
  for (const entry of host.ExtraHosts ?? []) validateExtraHost(entry);
  for (const request of host.DeviceRequests ?? []) validateDeviceRequest(request, warn);
  return host;
}

export function parseRestartPolicy(given: RequestedHostConfig["RestartPolicy"] = {}): RestartPolicy {
  const { Name: name = "no", MaximumRetryCount = 0 } = given;
  const Name = RESTART_POLICIES.find((each) => each === name);
  if (Name === undefined)
    throw invalid(
      `invalid restart policy: unknown policy '${name}'; use one of 'no', 'always', 'on-failure', or 'unless-stopped'`,
    );
  if (Name !== "on-failure" && MaximumRetryCount !== 0)
    throw invalid("invalid restart policy: maximum retry count can only be used with 'on-failure'");
  if (MaximumRetryCount < 0) throw invalid("invalid restart policy: maximum retry count cannot be negative");
  return { Name, MaximumRetryCount };
}

export function validateLimits(host: HostConfig, warn: Warn): void {
  const problem = memoryProblem(host) ?? cpuProblem(host);
  if (problem !== undefined) throw invalid(problem);
  const { Memory, MemorySwap = Memory } = host;
  if (Memory !== undefined && MemorySwap !== Memory)
    warn("HostConfig.MemorySwap is ignored: a container with a memory limit does not swap");
}

function memoryProblem({ Memory, MemoryReservation, MemorySwap = 0 }: HostConfig): string | undefined {
  const limit = Memory ?? Number.POSITIVE_INFINITY;
  if (limit < MEMORY_BYTES_MIN) return "Minimum memory limit allowed is 6MB";
  if (MemorySwap > 0 && Memory === undefined)
    return "You should always set the Memory limit when using Memoryswap limit, see usage";
  if (MemorySwap > 0 && MemorySwap < limit)
    return "Minimum memoryswap limit should be larger than memory limit, see usage";
  if (MemoryReservation === undefined) return undefined;
  if (MemoryReservation < MEMORY_BYTES_MIN) return "Minimum memory reservation allowed is 6MB";
  return limit < MemoryReservation
    ? "Minimum memory limit can not be less than memory reservation limit, see usage"
    : undefined;
}

function cpuProblem({ NanoCpus, CpuPeriod, CpuQuota = 0, CpuShares = 0 }: HostConfig): string | undefined {
  if (CpuShares < 0) return "CpuShares cannot be negative";
  if (NanoCpus !== undefined) {
    if (CpuPeriod !== undefined) return "Conflicting options: Nano CPUs and CPU Period cannot both be set";
    if (CpuQuota > 0) return "Conflicting options: Nano CPUs and CPU Quota cannot both be set";
    if (NanoCpus < NANO_CPUS_MIN) return "Range of CPUs is from 0.01";
  }
  if (CpuPeriod !== undefined && (CpuPeriod < CFS_US.min || CpuPeriod > CFS_US.max))
    return "CPU cfs period can not be less than 1ms (i.e. 1000) or larger than 1s (i.e. 1000000)";
  return CpuQuota > 0 && CpuQuota < CFS_US.min
    ? "CPU cfs quota can not be less than 1ms (i.e. 1000)"
    : undefined;
}

/** The previous release shows all of `hostConfig` to viewers, so the options that may be tokens are stored beside it. */
export function splitLogOptions(host: HostConfig): Pick<ContainerDefinition, "hostConfig" | "ignoredLog"> {
  const [known, others] = partition(Object.entries(host.LogConfig?.Config ?? {}), ([key]) =>
    LOG_OPTIONS.includes(key),
  );
  if (others.length === 0) return { hostConfig: host };
  return {
    hostConfig: { ...host, LogConfig: { ...host.LogConfig, Config: Object.fromEntries(known) } },
    ignoredLog: { Config: Object.fromEntries(others) },
  };
}

function validateCapabilities(field: string, names: readonly string[] = []): void {
  const unknown = names.find((name) => parseCapability(name) === undefined)?.toUpperCase();
  if (unknown !== undefined)
    throw invalid(`invalid ${field}: unknown capability: "CAP_${unknown.replace(/^CAP_/, "")}"`);
}

function validateExtraHost(entry: string): void {
  const address = entry.slice(entry.search(/[:=]/) + 1);
  if (!HOST_GATEWAY.test(entry) && ipVersionOf(address.replace(/^\[(.*)\]$/, "$1")) === null)
    throw invalid(`invalid IP address in add-host: "${address}"`);
}

function validateDeviceRequest(
  { Driver, Count = 0, DeviceIDs, Capabilities = [], Options = {} }: DeviceRequest,
  warn: Warn,
) {
  if (Count === -1 || DeviceIDs?.some((id) => isGpuDevice(id) && !isAnyGpu(id)))
    throw invalid(
      "A request for all GPUs is not supported: their number depends on the agent, which is chosen later. Request a number instead, with --gpus 1 or count in Compose; tepui agents list shows what each agent has",
    );
  for (const name of Object.keys(Options))
    if (name !== "type" || Driver === "cdi")
      warn(`The device option ${name} is ignored: the only option is the type of GPUs`);
  if (Driver === "cdi" && DeviceIDs?.some(isAnyGpu))
    warn("Each CDI name of a GPU requests one GPU, which the agent chooses. Use --gpus to set a count");
  if (Driver === "cdi") return;
  if (Options.type !== undefined && parseGpuType(Options.type) === undefined)
    throw invalid("HostConfig.DeviceRequests.Options.type must be a model of GPU, such as a100");
  if (Driver === undefined && !Capabilities.flat().includes("gpu"))
    throw invalid(
      'HostConfig.DeviceRequests is supported only with the capability "gpu" or the driver "cdi"',
    );
  if (DeviceIDs !== undefined)
    throw invalid(
      "HostConfig.DeviceRequests.DeviceIDs is not supported: agents choose the GPUs. Request a number instead, with --gpus 1 or count in Compose",
    );
  if (Count < 0) throw invalid("HostConfig.DeviceRequests.Count must be a number of GPUs");
}

/** Applies the agents' checks, so that an option that they would reject fails now instead of at the start. */
export function validateRunOptions(definition: ContainerDefinition): void {
  const option = findInvalidField(definition);
  if (option !== undefined)
    throw invalid(`${option.field} is not supported with ${abbreviated(describeInvalidOption(option))}`);
}

/** The same for a Swarm service, whose app has Docker parameters. */
export function validateFieldParameters(field: string, parameters: readonly Parameter[]): void {
  const draft = newDraft();
  parseDockerParameters(parameters, draft);
  const [problem] = draft.unsupported;
  if (problem === undefined) return;
  const detail = problem.replace(/^DockerInfo\.parameters "[^"]*" with /, "");
  throw invalid(`${field} is not supported with ${abbreviated(detail)}`);
}

/** The CLI sends a seccomp profile's whole text. */
function abbreviated(text: string): string {
  return text.length <= 300 ? text : `${text.slice(0, 100)}…${text.slice(-150)}`;
}
