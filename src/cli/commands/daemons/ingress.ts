// `tepui ingress`: a load balancer that forwards ports on this host, or on every agent, to the healthy instances of
// services.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Command, Option } from "commander";
import { knownMasters } from "../../../contract/known-masters.ts";
import { Ingress } from "../../../frameworks/services/ingress/ingress.ts";
import {
  INGRESS_CA_POLL_MS,
  INGRESS_HANDOVER_MS,
  INGRESS_POLL_MS,
  INGRESS_START_MS_MAX,
  INGRESS_STOP_SECONDS,
} from "../../../frameworks/services/ingress/limits.ts";
import { liveTasksOf, targetsOf } from "../../../frameworks/services/ingress/targets.ts";
import { EXIT } from "../../../host/exit-codes.ts";
import { createLogger } from "../../../host/logging/pino-logger.ts";
import { AUTHORITY_PATH, fetchText, tryEachMaster } from "../../../host/tls/certificate-requests.ts";
import { buildVersion } from "../../../host/version.ts";
import { trustFromEnvironment } from "../../../http/client.ts";
import { connections } from "../../../http/connections/process-pool.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { keepRefreshing, refreshMasters } from "../../client/follow-masters.ts";
import { AccessDeniedError } from "../../client/http.ts";
import { READY_FILE, VERSION_FILE } from "../../client/ingress.ts";
import { watchApps } from "../../client/ingress-routes.ts";
import { serviceSettings } from "../../flags/client-settings.ts";
import { loggingOf, logSettings, parseHostFlag } from "../../flags/common-settings.ts";
import { type FlagsOf, type Setting, withSettings } from "../../flags/settings.ts";
import { untilStopped } from "../../stop-signal.ts";
import { forceSetting } from "../service/follow-deployment.ts";
import { deployHttpIngress } from "./http-ingress/deploy.ts";
import { httpOptions } from "./http-ingress/flags.ts";
import { superviseTraefik } from "./http-ingress/supervise.ts";
import { deployIngress } from "./ingress-deploy.ts";

const settings = [
  {
    flags: "--everywhere",
    description:
      "deploy the ingress on every agent as the service /ingress; Tepui must be installed at the same path there",
  },
  {
    flags: "--listen <host>",
    description: "address to listen on",
    default: "0.0.0.0",
    parse: parseHostFlag,
  },
  forceSetting,
  ...serviceSettings,
  ...logSettings,
] as const satisfies readonly Setting[];

interface IngressFlags extends FlagsOf<typeof settings> {
  readonly http?: boolean;
  readonly newAcmeKey?: boolean;
  readonly superviseTraefik?: boolean;
}

export function ingressCommand(): Command {
  const command = new Command("ingress").description(
    "Run a load balancer that listens on the ports of services deployed with --ingress and forwards connections to healthy instances. With --http, deploy Traefik for the services with --host instead.",
  );
  command.option(
    "--http",
    "deploy Traefik on ports 80 and 443 of the agents as the service /http-ingress, or change the given settings; an empty value removes one",
  );
  for (const option of httpOptions()) command.addOption(option);
  command.option(
    "--new-acme-key",
    "with --http: replace the key of the ACME account, or create another account if it is revoked or deactivated",
  );
  command.addOption(new Option("--supervise-traefik").hideHelp());
  return withSettings(command, settings).action(run);
}

async function run(flags: IngressFlags, command: Command): Promise<void> {
  const given = httpOptions().filter(
    (option) => command.getOptionValue(option.attributeName()) !== undefined,
  );
  if (flags.http === true) {
    const names = given.map((option) => option.attributeName());
    if (command.getOptionValueSource("listen") === "cli") names.push("listen");
    return await deployHttpIngress(
      flags,
      Object.fromEntries(names.map((name) => [name, command.getOptionValue(name)])),
    );
  }
  if (given[0] !== undefined) return command.error(`error: ${given[0].long} needs --http`);
  if (flags.newAcmeKey === true) return command.error("error: --new-acme-key needs --http");
  if (flags.everywhere === true) return await deployIngress(flags);
  const logger = await createLogger(loggingOf(flags, "ingress"));
  connections.configure({ logger });
  await writeToSandbox(VERSION_FILE, buildVersion());
  if (flags.superviseTraefik === true) {
    await followCluster(flags);
    return await superviseTraefik(flags, logger);
  }
  const ingress = new Ingress(flags.listen, logger);
  let hasRoutes = false;
  let isStopping = false;
  void untilStopped().then(async () => {
    isStopping = true;
    await Promise.race([ingress.drain(), sleep(INGRESS_STOP_SECONDS * 1_000)]);
    process.exit();
  });
  // Its health check kills nothing, so an ingress that gets no routes exits by itself.
  void sleep(INGRESS_START_MS_MAX, undefined, { ref: false }).then(() => {
    if (hasRoutes || process.env.MESOS_SANDBOX === undefined) return;
    logger.error("ingress.no-routes", { masters: knownMasters(flags.master).addresses.join() });
    process.exit(EXIT.failed);
  });
  await followCluster(flags);
  for (;;) {
    try {
      for await (const apps of watchApps(flags)) {
        if (isStopping) return;
        ingress.setTargets(targetsOf(apps));
        ingress.disconnectEndedTasks(liveTasksOf(apps));
        if (!hasRoutes) void sleep(INGRESS_HANDOVER_MS).then(() => writeToSandbox(READY_FILE, ""));
        hasRoutes = true;
      }
    } catch (error) {
      // Without a valid credential, the ingress would appear to run but never open a port.
      if (error instanceof AccessDeniedError && !hasRoutes) throw error;
      // The open ports keep their last known backends.
      logger.warn("ingress.no-services", { error: errorMessage(error) });
      await sleep(INGRESS_POLL_MS);
    }
  }
}

/** A full disk must not stop the ingress. */
async function writeToSandbox(name: string, text: string): Promise<void> {
  const sandbox = process.env.MESOS_SANDBOX;
  if (sandbox !== undefined) await writeFile(join(sandbox, name), text).catch(() => undefined);
}

async function followCluster({ master, services }: IngressFlags): Promise<void> {
  if (services !== undefined) return;
  await followMasters(master);
  if (process.env.TEPUI_CA?.includes("-----BEGIN ")) void followCa(master);
}

/** A task asks its agent, because all the masters in its definition may have been replaced. */
async function followMasters(seeds: readonly string[]): Promise<void> {
  const known = knownMasters(seeds);
  const agent = [process.env.MESOS_AGENT_ENDPOINT ?? []].flat();
  await refreshMasters(known, trustFromEnvironment(), agent);
  void keepRefreshing(() => refreshMasters(known, trustFromEnvironment(), [...agent, ...known.addresses]));
}

/** A task has the CA in its environment rather than in a file, so it gets the CAs of a rotation from the masters. */
async function followCa(masters: readonly string[]): Promise<void> {
  for (;;) {
    const ca = process.env.TEPUI_CA ?? "";
    const fetchCa = (master: string) => fetchText(master, AUTHORITY_PATH, { trust: { ca } });
    process.env.TEPUI_CA = await tryEachMaster(masters, fetchCa).catch(() => ca);
    await sleep(INGRESS_CA_POLL_MS);
  }
}
