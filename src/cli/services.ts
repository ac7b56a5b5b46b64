// `tepui services`: what keeps apps and pods running, with Marathon's REST API.
import { Command } from "commander";
import { type AllowedHost, readAllowedHosts } from "../contract/page-guard.ts";
import { defaultSettings, type Feature } from "../frameworks/services/definitions/index.ts";
import type { LogLevel } from "../host/log-levels.ts";
import { nodeClock } from "../host/node-clock.ts";
import { createTracer } from "../host/pino-tracer.ts";
import { runServices } from "../host/run-services.ts";
import { verbosityOf } from "../host/verbosity.ts";
import { DEFAULT_PORTS } from "../kernel/address.ts";
import { allowedHostsSetting, logSettings, mastersSetting, parseHost, parsePort } from "./common-settings.ts";
import { type Setting, withSettings } from "./settings.ts";
import { watchShutdown } from "./shutdown.ts";
import { print } from "./terminal.ts";
import { apiTlsOf, type TlsSettings, tlsSettings } from "./tls-settings.ts";

const settings: readonly Setting[] = [
  mastersSetting,
  {
    flags: "--listen <host>",
    description: "address on which the REST API listens; 127.0.0.1 keeps it on this machine",
    default: "127.0.0.1",
    parse: parseHost,
  },
  {
    flags: "-p, --port <port>",
    description: "port of the REST API",
    default: DEFAULT_PORTS.services,
    parse: parsePort,
  },
  {
    flags: "--hostname <host>",
    description: "name or address of this machine for the other processes of the services",
    defaultText: "that on which it listens, or the machine's name",
    parse: parseHost,
  },
  {
    flags: "--enable-features <list>",
    description: "features that definitions may use, with commas: gpu_resources, secrets (on by default)",
    parse: parseFeatures,
  },
  {
    flags: "--disable-features <list>",
    description: "default features to turn off, unless --enable-features names them: secrets",
    parse: parseFeatures,
  },
  {
    flags: "--mesos-role <role>",
    description: "role of apps and pods that name none",
    default: defaultSettings.mesosRole,
  },
  ...tlsSettings,
  allowedHostsSetting,
  ...logSettings,
];

interface ServicesFlags extends TlsSettings {
  readonly master: readonly string[];
  readonly listen: string;
  readonly port: number;
  readonly hostname?: string;
  readonly enableFeatures?: ReadonlySet<Feature>;
  readonly disableFeatures?: ReadonlySet<Feature>;
  readonly mesosRole: string;
  readonly allowedHosts?: readonly string[];
  readonly logLevel: LogLevel;
  readonly logFormat: string;
}

export function servicesCommand(): Command {
  const command = new Command("services")
    .description("keep apps and pods running, with Marathon's REST API; several may run, one is active")
    .addHelpText(
      "after",
      "\nWho it is to the masters: a login (tepui login), or TEPUI_TOKEN, or TEPUI_PRINCIPAL and TEPUI_SECRET.",
    );
  return withSettings(command, settings).action(run);
}

/** Agents have no external volumes. */
function parseFeatures(text: string): ReadonlySet<Feature> {
  const names = text
    .split(",")
    .map((name) => name.trim())
    .filter((name) => name !== "");
  return new Set(names.map(featureNamed));
}

function featureNamed(name: string): Feature {
  if (name === "secrets" || name === "gpu_resources") return name;
  throw new Error(`"${name}" is none of: secrets, gpu_resources`);
}

function featuresOf({ enableFeatures, disableFeatures }: ServicesFlags): ReadonlySet<Feature> {
  const features = new Set(enableFeatures);
  return disableFeatures?.has("secrets") === true ? features : features.add("secrets");
}

async function run(flags: ServicesFlags): Promise<void> {
  const shutdown = watchShutdown();
  const isText = flags.logFormat === "text";
  const tracer = await createTracer({ level: flags.logLevel, name: "services", pretty: isText });
  const allowedHosts: readonly AllowedHost[] = readAllowedHosts(flags.allowedHosts ?? []);
  const services = await runServices({
    masters: flags.master,
    definitions: {
      ...defaultSettings,
      features: featuresOf(flags),
      mesosRole: flags.mesosRole,
    },
    listenHost: flags.listen,
    port: flags.port,
    ...(flags.hostname === undefined ? {} : { advertisedHost: flags.hostname }),
    apiTls: apiTlsOf(flags),
    allowedHosts,
    verbosity: verbosityOf(tracer.setLevel, flags.logLevel, nodeClock),
    tracer,
  });
  print(`services: ${flags.tlsCert === undefined ? "http" : "https"}://${services.address}`);
  await shutdown.requested();
  await services.stop();
  shutdown.exit();
}
