// Adds a cluster to the user's kubeconfig: through a local forwarder if several services processes can serve it.

import { randomInt } from "node:crypto";
import { rm } from "node:fs/promises";
import { writePrivately } from "../../../files/replace.ts";
import { LAUNCHER } from "../../../host/launcher.ts";
import { trustFromEnvironment } from "../../../http/client.ts";
import { listenAndProxy } from "../../../http/tcp-proxy.ts";
import { assertDefined } from "../../../kernel/assert.ts";
import { configDirectory } from "../../client/saved-logins.ts";
import type { IssuedConfig, PlainKubeconfig } from "./client.ts";
import { EXEC_API, type ForwarderFile, LOOPBACK, PLUGIN_COMMAND } from "./forwarder.ts";
import { forwarderPathOf, mergeKubeconfig } from "./kubeconfig-file.ts";
import { FORWARDER_PORT_ATTEMPTS_MAX, FORWARDER_PORT_MAX, FORWARDER_PORT_MIN } from "./limits.ts";

export interface ContextFlags {
  readonly master: readonly string[];
  readonly server?: string;
  readonly direct?: boolean;
}

/** @returns the lines that describe the context */
export async function addContext(
  path: string,
  { config, gateways }: IssuedConfig,
  { master, server, direct }: ContextFlags,
): Promise<readonly string[]> {
  const isForwarded = gateways.length > 1 && server === undefined && direct !== true;
  await mergeKubeconfig(path, isForwarded ? await toForwarded(path, config, gateways, master) : config);
  const selected = `kubectl's current context is now ${config["current-context"]}, in ${path}.`;
  if (!isForwarded) {
    await rm(forwarderPathOf(path, config["current-context"]), { force: true });
    return [selected];
  }
  return [
    selected,
    "It reaches any services process through a local forwarder. For other machines, print a kubeconfig with: tepui kubernetes kubeconfig NAME",
  ];
}

async function toForwarded(
  path: string,
  config: PlainKubeconfig,
  gateways: readonly string[],
  seeds: readonly string[],
) {
  const { user } = assertDefined(config.users[0], "the kubeconfig's user");
  const [file, port] = [forwarderPathOf(path, config["current-context"]), await findFreePort()];
  const content: ForwarderFile = {
    // The address at which this user has reached the API may differ from the advertised ones.
    gateways: [
      ...new Set([
        ...config.clusters.map(({ cluster }) => cluster.server.replace("https://", "")),
        ...gateways,
      ]),
    ],
    masters: { seeds, directory: configDirectory(), ca: trustFromEnvironment()?.ca?.toString() },
    cert: atob(user["client-certificate-data"]),
    key: atob(user["client-key-data"]),
  };
  await writePrivately(file, JSON.stringify(content));
  const exec = {
    apiVersion: EXEC_API,
    command: LAUNCHER,
    args: [PLUGIN_COMMAND, file, String(port)],
    // A desktop application may have no Node on its PATH.
    env: [{ name: "TEPUI_NODE", value: process.execPath }],
    interactiveMode: "Never",
  };
  const server = `https://${LOOPBACK}:${port}`;
  return {
    ...config,
    clusters: config.clusters.map(({ name, cluster }) => ({ name, cluster: { ...cluster, server } })),
    users: config.users.map(({ name }) => ({ name, user: { exec } })),
  };
}

/** Each merge chooses a new port, which repairs a context whose port another program has taken. */
async function findFreePort(): Promise<number> {
  for (let attempt = 0; attempt < FORWARDER_PORT_ATTEMPTS_MAX; attempt++) {
    const port = randomInt(FORWARDER_PORT_MIN, FORWARDER_PORT_MAX + 1);
    const listener = await listenAndProxy({ host: LOOPBACK, port }, async () => undefined).catch(
      () => undefined,
    );
    if (listener === undefined) continue;
    listener.close();
    return port;
  }
  throw new Error(`no port on ${LOOPBACK} is free for the forwarder; pass --direct`);
}
