// `tepui service run`: builds an app definition from the same flags as `tepui run`.

import type { Command } from "commander";
import { IMAGE_HEALTHCHECK_LABEL } from "../../../contract/image-labels.ts";
import type { PublishedPort } from "../../../frameworks/sdk/index.ts";
import { INGRESS_LABEL } from "../../../frameworks/services/core/settings/labels.ts";
import { MEMBERS_LABEL } from "../../../frameworks/services/definitions/members.ts";
import { withMinHealthy } from "../../../frameworks/services/definitions/normalization/defaults.ts";
import type { App } from "../../../frameworks/services/definitions/types.ts";
import { isHostNetwork } from "../../../frameworks/services/placement/spec-ports.ts";
import { SHARED_VOLUMES_LABEL } from "../../../frameworks/shared/definitions/one-writer.ts";
import type { Container, Network } from "../../../frameworks/shared/definitions/types.ts";
import { omitUndefined } from "../../../frameworks/shared/tasks/omit-undefined.ts";
import { autoscalingSettings, toAutoscaling } from "../../flags/autoscaling-flags.ts";
import { jsonSetting, serviceSettings } from "../../flags/client-settings.ts";
import { containerSettings, validateContainerFlags } from "../../flags/container-flags.ts";
import { dropVolumesSetting } from "../../flags/definition-files.ts";
import { toGpuConstraints } from "../../flags/gpu-flags.ts";
import {
  type HealthFlags,
  healthSettings,
  toHealthCheck,
  validateHealthFlags,
} from "../../flags/health-flags.ts";
import { type HostFlags, hostOptions, withHostLabels } from "../../flags/host-flags.ts";
import { labelSetting } from "../../flags/label-flags.ts";
import { withPositionalName } from "../../flags/namespace-scope.ts";
import { toPoolConstraints } from "../../flags/pool-flags.ts";
import { type PortFlags, portSettings } from "../../flags/port-flags.ts";
import { minHealthySetting, prioritySetting } from "../../flags/priority-flags.ts";
import { toEnvSecrets } from "../../flags/secret-flags.ts";
import { type FlagsOf, type Setting, wholeNumber, withSettings } from "../../flags/settings.ts";
import { sizeSettings, toDockerSpec, toMounts, toWorkloadFields } from "../../flags/workload-flags.ts";
import { secretSetting } from "../task/run-namespace.ts";
import { applyItems } from "./apply.ts";
import { followSettings } from "./follow-deployment.ts";
import { networksOfRun } from "./network.ts";

const INSTANCES_MAX = 1_000_000;

/** The defaults differ from Docker's because every deployment waits for its instances to become healthy. */
const SERVICE_HEALTH: Readonly<Record<string, Partial<Setting>>> = {
  "--health-interval <time>": {
    description: "time between health checks, such as 30s or 1m30s",
    default: 5,
    defaultText: "5s",
  },
  "--health-start-period <time>": { default: 30, defaultText: "30s" },
};

const SERVICE_PUBLISH =
  "publish a container port on the agent: 31080:80, 31080:80/udp, or 80 for any free host port; can be repeated";

const SERVICE_NETWORK = {
  description: "network to join: host, bridge, cluster, a named network or a CNI network",
  defaultText:
    "the current network of an existing service; with --image, cluster if every agent can join it, or else bridge; otherwise host",
};

const settings = [
  { flags: "--name <name>", description: "service name or path, such as shop/web" },
  {
    flags: "-n, --instances <n>",
    description: "number of instances",
    defaultText: "1, or the current count of an existing service",
    parse: wholeNumber(0, INSTANCES_MAX),
  },
  {
    flags: "--members",
    description:
      "number the instances: member 2 of db has the name db-2, and mounts data-2 for the volume data",
  },
  ...autoscalingSettings,
  { flags: "--image <image>", description: "Docker image name, or the path of an OCI archive on the agent" },
  ...sizeSettings("instance"),
  ...portSettings.map(
    (setting): Setting =>
      setting.flags.startsWith("--network ")
        ? { ...setting, ...SERVICE_NETWORK }
        : { ...setting, description: SERVICE_PUBLISH },
  ),
  {
    flags: "--ingress",
    description:
      "publish the host port of -p through the ingress (deploy it once with tepui ingress --everywhere)",
  },
  {
    flags: "--health-path <path>",
    description: "HTTP health check: GET this path on the first port; status 200 to 399 means healthy",
  },
  ...healthSettings.map((setting): Setting => ({ ...setting, ...SERVICE_HEALTH[setting.flags] })),
  { flags: "--no-healthcheck", description: "ignore the image's HEALTHCHECK" },
  // App definitions cannot set a hostname.
  ...containerSettings.filter(({ flags }) => !flags.startsWith("--hostname")),
  {
    flags: "-u, --user <user>",
    description: "user to run as; looked up in the image, or on the agent if there is no image",
  },
  {
    flags: "--role <role>",
    description: "role to receive offers for",
    defaultText: "the --mesos-role of tepui services",
  },
  { ...prioritySetting, defaultText: "0" },
  { ...minHealthySetting, defaultText: "1, or 0.5 with a writable named volume, or a majority of members" },
  {
    flags: "--shared-volumes",
    description: "the instances can write to their volumes and host directories together with other tasks",
  },
  labelSetting,
  secretSetting,
  dropVolumesSetting,
  { flags: "--dry-run", description: "show the changes without applying them" },
  ...followSettings,
  ...serviceSettings,
  jsonSetting,
] as const satisfies readonly Setting[];

/** Short, because a deployment waits for the first successful check. */
const FIRST_CHECK_SECONDS = 1;

type RunFlags = FlagsOf<typeof settings> & PortFlags & HealthFlags & HostFlags;

export function addRun(parent: Command): void {
  const command = parent
    .command("run")
    .description("start a service, or replace the definition of an existing one in a rolling update")
    .usage("[--name] NAME [options] -- COMMAND [ARGUMENT …]")
    .argument(
      "[command...]",
      "a shell command line (one argument) or a program and its arguments (several); defaults to the image's command",
    );
  for (const option of hostOptions()) command.addOption(option);
  withPositionalName(withSettings(command, settings))
    .hook("preAction", (_, action) => {
      if (action.opts<RunFlags>().healthPath === undefined) validateHealthFlags(parent, action);
    })
    .action(run);
}

async function run(args: readonly string[], flags: RunFlags, command: Command): Promise<void> {
  const { name, image } = flags;
  if (name === undefined) return command.error("error: --name is required");
  if (args.length === 0 && image === undefined) {
    return command.error("error: missing required argument 'command'; it is optional only with --image");
  }
  const flagError = validateContainerFlags(flags);
  if (flagError !== null) return command.error(`error: ${flagError}`);
  if (flags.network === "none")
    return command.error(
      "error: services do not support --network none; use host, bridge, cluster or another network",
    );
  if (flags.publish?.some(({ hostAddress }) => hostAddress !== undefined))
    return command.error(
      "error: a service publishes a port on all addresses of its agent, so -p takes no address; omit -p to keep the port private",
    );
  if (flags.host !== undefined && flags.publish === undefined && flags.label === undefined)
    return command.error("error: --host needs the port of the service, as in -p 80");
  const networks = await networksOfRun(name, flags);
  await applyItems(
    [{ kind: "app", body: { ...toAppDefinition(name, args, flags, networks) }, place: "--name" }],
    flags,
  );
}

export function toAppDefinition(
  name: string,
  args: readonly string[],
  flags: RunFlags,
  networks: readonly Network[],
): Partial<App> {
  const { instances, memoryLimit, role, priority, minHealthy } = flags;
  const app = {
    id: name,
    ...toWorkloadFields(args, flags),
    ...(memoryLimit === undefined ? {} : { resourceLimits: { mem: memoryLimit } }),
    ...((flags.gpuType ?? flags.pool) && {
      constraints: [...toGpuConstraints(flags), ...toPoolConstraints(flags)],
    }),
    ...omitUndefined({ instances, role, priority, autoscaling: toAutoscaling(flags) }),
    ...toHealthChecks(flags),
    ...toLabels(flags),
    ...(flags.image === undefined && isHostNetwork(networks)
      ? hostFields(flags)
      : containerFields(flags, networks)),
  };
  return withMinHealthy({ ...app, ...toEnvSecrets(app, flags) }, minHealthy);
}

function toLabels(flags: RunFlags): Partial<App> {
  const { ingress, healthcheck, sharedVolumes, members, label = [] } = flags;
  const labels = {
    ...withHostLabels(Object.fromEntries(label), flags),
    ...(ingress === true ? { [INGRESS_LABEL]: "true" } : {}),
    ...(sharedVolumes === true ? { [SHARED_VOLUMES_LABEL]: "true" } : {}),
    ...(members === true ? { [MEMBERS_LABEL]: "true" } : {}),
    ...(healthcheck === false ? { [IMAGE_HEALTHCHECK_LABEL]: "false" } : {}),
  };
  return Object.keys(labels).length === 0 ? {} : { labels };
}

/** Uses host ports, which the task reads from `$PORT0`, `$PORT1` and so on. */
function hostFields(flags: RunFlags): Partial<App> {
  const { publish = [] } = flags;
  const mounts = toMounts(flags);
  return {
    ...(mounts.length === 0 ? {} : { container: { type: "MESOS", volumes: mounts } }),
    portDefinitions: publish.map(({ host, protocol }) => ({
      port: host ?? 0,
      ...protocolOf(protocol),
    })),
    requirePorts: flags.ingress !== true && publish.some(({ host }) => host !== undefined),
  };
}

function containerFields(flags: RunFlags, networks: readonly Network[]): Partial<App> {
  const { image, publish = [] } = flags;
  const [first, second] = networks;
  const mappings = publish.map(({ container, host, protocol }) => ({
    containerPort: container,
    ...(flags.ingress === true
      ? { hostPort: 0, ...omitUndefined({ servicePort: host }) }
      : { hostPort: host ?? 0 }),
    ...(first?.name === undefined || second === undefined ? {} : { networkNames: [first.name] }),
    ...protocolOf(protocol),
  }));
  const volumes = toMounts(flags);
  const container: Container =
    image === undefined
      ? { type: "MESOS", volumes }
      : { type: "DOCKER", docker: toDockerSpec(image, flags), ...(volumes.length === 0 ? {} : { volumes }) };
  const isOnHost = isHostNetwork(networks);
  return {
    container: isOnHost ? container : { ...container, portMappings: mappings },
    networks,
    ...(isOnHost ? { portDefinitions: publish.map(({ container: port }) => ({ port })) } : {}),
  };
}

function protocolOf(protocol: PublishedPort["protocol"]): { readonly protocol?: "tcp" | "udp" } {
  return protocol === "udp" ? { protocol: "udp" } : {};
}

function toHealthChecks(flags: RunFlags): Partial<App> {
  const { healthCheck } = toHealthCheck(flags);
  const times = {
    gracePeriodSeconds: Math.ceil(flags.healthStartPeriod),
    delaySeconds: Math.min(FIRST_CHECK_SECONDS, Math.ceil(flags.healthInterval)),
    intervalSeconds: Math.ceil(flags.healthInterval),
    timeoutSeconds: Math.ceil(flags.healthTimeout),
    maxConsecutiveFailures: flags.healthRetries,
  };
  if (healthCheck !== undefined && "command" in healthCheck) {
    const command = { value: String(healthCheck.command) };
    return { healthChecks: [{ protocol: "COMMAND", command, ...times }] };
  }
  if (flags.healthPath === undefined) return {};
  return { healthChecks: [{ protocol: "MESOS_HTTP", path: flags.healthPath, portIndex: 0, ...times }] };
}
