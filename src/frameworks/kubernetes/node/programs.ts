// Writes the configuration of a node's programs and starts them.
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { writePrivateFiles } from "../executors/private-files.ts";
import type { ExecutorContext } from "../executors/run-executor.ts";
import type { NODE_PROGRAMS } from "../model.ts";
import { corefile } from "../network/pod-network.ts";
import {
  containerdConfiguration,
  kubeconfigOf,
  kubeletConfiguration,
  kubeProxyConfiguration,
  type NodeSettings,
  pullVariables,
} from "./configuration.ts";
import { HOST_POLL_MS } from "./limits.ts";
import { CONTAINERD_SOCKET } from "./paths.ts";

export type NodeProgram = (typeof NODE_PROGRAMS)[number];
export type NodeContext = ExecutorContext<NodeProgram>;

/** The packaged agent's EnvironmentFile. */
const AGENT_ENVIRONMENT = "/etc/default/tepui";

/** containerd needs no certificate, so it starts while the executor waits for them. */
export async function startContainerd(context: NodeContext, settings: NodeSettings): Promise<void> {
  const config = await writeConfiguration(context, "containerd.toml", containerdConfiguration(settings));
  const env = pullVariables(await readFile(AGENT_ENVIRONMENT, "utf8").catch(() => ""));
  await context.supervisor.run({ ...programOf(context, "containerd", [`--config=${config}`]), env });
}

export async function startKubernetesPrograms(
  context: NodeContext,
  settings: NodeSettings,
  labels: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<void> {
  const write = (name: string, value: object) => writeConfiguration(context, name, JSON.stringify(value));
  const kubeconfig = (identity: string) => write(`${identity}.kubeconfig`, kubeconfigOf(identity, settings));
  const kubelet = [
    `--config=${await write("kubelet.json", kubeletConfiguration(settings))}`,
    `--kubeconfig=${await kubeconfig("kubelet-client")}`,
    `--hostname-override=${settings.nodeName}`,
    `--node-ip=${settings.address}`,
    ...Object.entries(labels).map(([key, value]) => `--node-labels=${key}=${value}`),
  ];
  const proxy = await write(
    "kube-proxy.json",
    kubeProxyConfiguration(settings, await kubeconfig("kube-proxy")),
  );
  const dns = await writeConfiguration(
    context,
    "Corefile",
    corefile(settings.network, await kubeconfig("coredns")),
  );
  // The kubelet exits if containerd does not listen yet.
  while (!existsSync(CONTAINERD_SOCKET)) await sleep(HOST_POLL_MS, undefined, { signal });
  await context.supervisor.run(programOf(context, "kubelet", kubelet));
  await context.supervisor.run(programOf(context, "kube-proxy", [`--config=${proxy}`]));
  await context.supervisor.run(programOf(context, "coredns", [`-conf=${dns}`]));
}

function programOf({ programs }: NodeContext, name: NodeProgram, args: readonly string[]) {
  return { name, path: programs[name], args };
}

async function writeConfiguration({ privateDir }: NodeContext, name: string, text: string): Promise<string> {
  const directory = join(privateDir, "config");
  await writePrivateFiles(directory, { [name]: text });
  return join(directory, name);
}
