// `tepui services`: runs the scheduler for services and jobs, which serves Marathon's REST API.

import { Command, InvalidArgumentError } from "commander";
import { DEFAULT_IMAGES } from "../../../contract/images/defaults.ts";
import { parsePortRanges } from "../../../frameworks/docker/ports/ranges.ts";
import { defaultSettings, type Feature } from "../../../frameworks/services/definitions/index.ts";
import { DEFAULT_FEATURES } from "../../../frameworks/services/definitions/settings.ts";
import {
  formatPortRanges,
  LOAD_BALANCER_PORTS_DEFAULT,
  PUBLISHED_PORTS_DEFAULT,
} from "../../../frameworks/shared/definitions/published-ports.ts";
import { runServices } from "../../../host/daemons/run-services.ts";
import { createLogger } from "../../../host/logging/pino-logger.ts";
import { createVerbosity } from "../../../host/logging/verbosity.ts";
import { nodeClock } from "../../../host/node/clock.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { type AllowedHost, parseAllowedHosts } from "../../../http/origin-guard.ts";
import { DEFAULT_PORTS } from "../../../kernel/address.ts";
import type { PortRange } from "../../../placement/resources/ports.ts";
import {
  allowedHostsSetting,
  insecureApiSetting,
  loggingOf,
  logSettings,
  mastersSetting,
  parseHostFlag,
  parsePort,
} from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { print } from "../../output/terminal.ts";
import { watchShutdown } from "./shutdown.ts";
import { tlsSettings, toApiTls } from "./tls-settings.ts";

export const settings = [
  mastersSetting,
  {
    flags: "--listen <host>",
    description: "bind address of the REST API; 127.0.0.1 accepts only local connections",
    default: "127.0.0.1",
    parse: parseHostFlag,
  },
  {
    flags: "-p, --port <port>",
    description: "port of the REST API",
    default: DEFAULT_PORTS.services,
    parse: parsePort,
  },
  {
    flags: "--hostname <host>",
    description: "hostname or IP address advertised to the other services processes",
    defaultText: "the bind address, or this machine's hostname",
    parse: parseHostFlag,
  },
  {
    flags: "--docker-buildkit-image <image>",
    description: "the image with BuildKit that carries out `docker build`",
    defaultText: DEFAULT_IMAGES.buildKit,
  },
  {
    flags: "--docker-builder-image <image>",
    description: "the image with buildah; if set, it carries out all builds of clients without buildx",
    defaultText: DEFAULT_IMAGES.buildah,
  },
  {
    flags: "--docker-port <port>",
    description: "serve Docker's Engine API on this port, with mutual TLS; usually 2376",
    parse: parsePort,
  },
  {
    flags: "--docker-published-ports <ranges>",
    description: "the host ports that Docker's clients and Kubernetes' load balancers may publish, or `none`",
    parse: parsePublishedPorts,
    defaultText: `${formatPortRanges(PUBLISHED_PORTS_DEFAULT)}; for load balancers ${formatPortRanges(LOAD_BALANCER_PORTS_DEFAULT)}`,
  },
  {
    flags: "--docker-socket <path>",
    description:
      "serve Docker's Engine API on this Unix socket, which grants this process's user all of its permissions",
  },
  {
    flags: "--runtime-directory <dir>",
    description:
      "keep Docker's published ports open during restarts, in a separate process whose control socket is in this directory",
  },
  {
    flags: "--enable-features <list>",
    description:
      "comma-separated features that definitions may use: gpu_resources, secrets (both enabled by default)",
    parse: parseFeatures,
  },
  {
    flags: "--disable-features <list>",
    description: "default features to disable, unless listed in --enable-features: gpu_resources, secrets",
    parse: parseFeatures,
  },
  {
    flags: "--mesos-role <role>",
    description: "default role of apps and pods",
    default: defaultSettings.mesosRole,
  },
  insecureApiSetting,
  ...tlsSettings,
  allowedHostsSetting,
  ...logSettings,
] as const satisfies readonly Setting[];

export type ServicesFlags = FlagsOf<typeof settings>;

export function servicesCommand(): Command {
  const command = new Command("services")
    .description(
      "run the scheduler for services and jobs, with Marathon's REST API; if several run, one is active and the others stand by",
    )
    .addHelpText(
      "after",
      "\nIt authenticates to the masters with a saved login (tepui login), TEPUI_TOKEN, or TEPUI_PRINCIPAL and TEPUI_SECRET.",
    );
  return withSettings(command, settings).action(run);
}

/** Marathon's external_volumes feature is not accepted, because agents do not support it. */
function parseFeatures(text: string): ReadonlySet<Feature> {
  const names = text
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "");
  return new Set(names.map(parseFeature));
}

function parseFeature(name: string): Feature {
  if (name === "secrets" || name === "gpu_resources") return name;
  throw new Error(`"${name}" is not one of: secrets, gpu_resources`);
}

function enabledFeatures({ enableFeatures, disableFeatures }: ServicesFlags): ReadonlySet<Feature> {
  const defaults = DEFAULT_FEATURES.filter((name) => disableFeatures?.has(name) !== true);
  return new Set([...(enableFeatures ?? []), ...defaults]);
}

async function run(flags: ServicesFlags): Promise<void> {
  const shutdown = watchShutdown();
  const logger = await createLogger(loggingOf(flags, "services"));
  connections.configure({ logger });
  const allowedHosts: readonly AllowedHost[] = parseAllowedHosts(flags.allowedHosts ?? []);
  const services = await runServices({
    masters: flags.master,
    definitions: {
      ...defaultSettings,
      features: enabledFeatures(flags),
      mesosRole: flags.mesosRole,
    },
    listenHost: flags.listen,
    insecureApi: flags.insecureApi === true,
    port: flags.port,
    ...(flags.hostname === undefined ? {} : { advertisedHost: flags.hostname }),
    ...((flags.dockerPort ?? flags.dockerSocket) === undefined
      ? {}
      : {
          docker: {
            port: flags.dockerPort,
            builderImages: {
              buildKit: flags.dockerBuildkitImage ?? DEFAULT_IMAGES.buildKit,
              buildah: flags.dockerBuilderImage ?? DEFAULT_IMAGES.buildah,
              prefersBuildah: flags.dockerBuilderImage !== undefined,
            },
            socketPath: flags.dockerSocket,
          },
        }),
    publishedPorts: flags.dockerPublishedPorts,
    runtimeDirectory: flags.runtimeDirectory,
    apiTls: toApiTls(flags),
    allowedHosts,
    verbosity: createVerbosity(logger.setLevel, flags.logLevel, nodeClock),
    logger,
  });
  print(`services: ${flags.tlsCert === undefined ? "http" : "https"}://${services.address}`);
  await shutdown.requested();
  await services.stop();
  shutdown.exit();
}

function parsePublishedPorts(text: string): readonly PortRange[] {
  const ranges = parsePortRanges(text);
  if (ranges !== undefined) return ranges;
  throw new InvalidArgumentError(
    `It must be ports and ranges such as ${formatPortRanges(LOAD_BALANCER_PORTS_DEFAULT)}, or none.`,
  );
}
