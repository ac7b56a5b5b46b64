// `tepui service run`: an app out of flags, which are those of `tepui run`.
import type { Command } from "commander";
import type { PublishedPort } from "../frameworks/sdk/index.ts";
import { INGRESS_LABEL } from "../frameworks/services/core/spec.ts";
import type { App, Container } from "../frameworks/services/definitions/types.ts";
import { given } from "../frameworks/services/placement/given.ts";
import { jsonSetting, serviceSettings } from "./client/settings.ts";
import { containerSettings, slipIn } from "./container-flags.ts";
import {
  type HealthFlags,
  healthOf,
  healthSettings,
  parseSeconds,
  refuseLoneHealthFlags,
} from "./run-health.ts";
import { type PortFlags, portSettings } from "./run-ports.ts";
import { applyItems } from "./service-apply.ts";
import { type FollowFlags, followSettings } from "./service-follow.ts";
import { positiveNumber, type Setting, wholeNumber, withSettings } from "./settings.ts";
import { dockerOf, mountsOf, networkOf, type WorkFlags, workParts } from "./work-flags.ts";

const INSTANCES_MAX = 1_000_000;

/** Of containers that docker only watches, others are usual: here each change waits until its instances are healthy. */
const SERVICE_HEALTH: readonly Setting[] = [
  {
    flags: "--health-interval <time>",
    description: "between two checks, as in 30s or 1m30s",
    default: 5,
    defaultText: "5s",
    parse: parseSeconds,
  },
  {
    flags: "--health-start-period <time>",
    description: "for which failures do not count after the start, until a check succeeds",
    default: 30,
    defaultText: "30s",
    parse: parseSeconds,
  },
];

const settings: readonly Setting[] = [
  { flags: "--name <name>", description: "name of the service, or its path, as in shop/web" },
  {
    flags: "-n, --instances <n>",
    description: "how many run at any time",
    defaultText: "1, or as many as run by now",
    parse: wholeNumber(0, INSTANCES_MAX),
  },
  { flags: "--image <image>", description: "image, as Docker names it" },
  { flags: "--cpus <n>", description: "CPUs of each instance", default: 0.1, parse: positiveNumber },
  { flags: "--mem <mb>", description: "memory of each; megabytes", default: 128, parse: positiveNumber },
  ...portSettings,
  {
    flags: "--ingress",
    description:
      "publish the agent's port of -p through the ingress (deploy it once: tepui ingress --everywhere)",
  },
  {
    flags: "--health-path <path>",
    description: "an instance is well as long as it answers a GET of this with 200 to 399, at its first port",
  },
  ...healthSettings.map((setting) => SERVICE_HEALTH.find(({ flags }) => flags === setting.flags) ?? setting),
  // An app cannot say what its instances are called for themselves.
  ...containerSettings.filter(({ flags }) => !flags.startsWith("--hostname")),
  { flags: "-u, --user <user>", description: "user to run as, of the image or else of the agent" },
  { flags: "--role <role>", description: "role to take offers for", defaultText: "that of the services" },
  { flags: "--dry-run", description: "say what would change, and change nothing" },
  ...followSettings,
  ...serviceSettings,
  jsonSetting,
];

/** A change waits for the first good answer. */
const FIRST_CHECK_SECONDS = 1;

interface RunFlags extends FollowFlags, PortFlags, WorkFlags, HealthFlags {
  readonly name?: string;
  readonly instances?: number;
  readonly healthPath?: string;
  readonly ingress?: boolean;
  readonly role?: string;
  readonly dryRun?: boolean;
}

export function addRun(parent: Command): void {
  const command = parent
    .command("run")
    .description("keep a number of instances running; said again, it rolls the changes through")
    .usage("--name NAME [options] -- COMMAND [ARGUMENT …]")
    .argument(
      "[command...]",
      "one word: a shell command line; several: a program and its arguments; none: what the image says",
    );
  withSettings(command, settings)
    .hook("preAction", (_, action) => {
      if (action.opts<RunFlags>().healthPath === undefined) refuseLoneHealthFlags(parent, action);
    })
    .action(run);
}

async function run(words: readonly string[], flags: RunFlags, command: Command): Promise<void> {
  const { name, image } = flags;
  if (name === undefined) return command.error("error: give it a --name");
  if (words.length === 0 && image === undefined) {
    return command.error(
      "error: missing required argument 'command'; only an --image may have one of its own",
    );
  }
  const slip = slipIn(flags);
  if (slip !== null) return command.error(`error: ${slip}`);
  if (flags.network === "none")
    return command.error("error: a service has a network: host, bridge or a CNI network");
  await applyItems([{ kind: "app", body: { ...appOf(name, words, flags) }, place: "--name" }], flags);
}

export function appOf(name: string, words: readonly string[], flags: RunFlags): Partial<App> {
  const { instances, memoryLimit, role } = flags;
  return {
    id: name,
    ...workParts(words, flags),
    ...(instances === undefined ? {} : { instances }),
    ...(memoryLimit === undefined ? {} : { resourceLimits: { mem: memoryLimit } }),
    ...(role === undefined ? {} : { role }),
    ...checksOf(flags),
    ...(flags.ingress === true ? { labels: { [INGRESS_LABEL]: "true" } } : {}),
    ...(flags.image === undefined && (flags.network ?? "host") === "host"
      ? onHost(flags)
      : inContainer(flags)),
  };
}

/** Ports of the agent: `$PORT0` and those after it say which. */
function onHost(flags: RunFlags): Partial<App> {
  const { publish = [] } = flags;
  const mounts = mountsOf(flags);
  return {
    ...(mounts.length === 0 ? {} : { container: { type: "MESOS", volumes: mounts } }),
    portDefinitions: publish.map(({ host, protocol }) => ({
      port: host ?? 0,
      ...protocolOf(protocol),
    })),
    requirePorts: flags.ingress !== true && publish.some(({ host }) => host !== undefined),
  };
}

function inContainer(flags: RunFlags): Partial<App> {
  const { image, network = flags.publish === undefined ? "host" : "bridge", publish = [] } = flags;
  const mappings = publish.map(({ container, host, protocol }) => ({
    containerPort: container,
    ...(flags.ingress === true ? { hostPort: 0, ...given({ servicePort: host }) } : { hostPort: host ?? 0 }),
    ...protocolOf(protocol),
  }));
  const container: Container =
    image === undefined
      ? { type: "MESOS", volumes: mountsOf(flags) }
      : { type: "DOCKER", docker: dockerOf(image, flags) };
  const isOnHost = network === "host";
  return {
    container: isOnHost ? container : { ...container, portMappings: mappings },
    networks: [networkOf(network)],
    ...(isOnHost ? { portDefinitions: publish.map(({ container: port }) => ({ port })) } : {}),
  };
}

function protocolOf(protocol: PublishedPort["protocol"]): { readonly protocol?: "tcp" | "udp" } {
  return protocol === "udp" ? { protocol: "udp" } : {};
}

function checksOf(flags: RunFlags): Partial<App> {
  const { healthCheck } = healthOf(flags);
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
