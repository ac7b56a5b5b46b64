// `tepui kubernetes`: manages the Kubernetes clusters that run on the shared agents.

import { Command } from "commander";
import type { ClusterView, MemberStatus } from "../../../frameworks/kubernetes/api/types.ts";
import { createServicesClient } from "../../client/services.ts";
import { jsonSetting, type ServiceFlags, serviceSettings } from "../../flags/client-settings.ts";
import { withNamespace } from "../../flags/namespace-scope.ts";
import { type Setting, withSettings } from "../../flags/settings.ts";
import { yesSetting } from "../../output/confirm.ts";
import { printList, table } from "../../output/table.ts";
import { print, printJson, printResult } from "../../output/terminal.ts";
import { fetchCluster, fetchClusters, fetchKubeconfig } from "./client.ts";
import { addContext, type ContextFlags } from "./context.ts";
import { formatKubeconfig, kubeconfigPath } from "./kubeconfig-file.ts";
import { create, remove, upgrade } from "./lifecycle.ts";
import { createSettings, directSetting, serverSetting, timeoutSetting, upgradeSettings } from "./settings.ts";

export function kubernetesCommand(): Command {
  const command = new Command("kubernetes").description(
    "run Kubernetes clusters whose pods share the agents with other tasks",
  );
  const add = (name: string, description: string, settings: readonly Setting[] = []) => {
    const subcommand = command.command(name).description(description);
    if (name !== "ls") subcommand.argument("<name>", "name of the Kubernetes cluster");
    withSettings(subcommand, [...settings, ...serviceSettings, jsonSetting]);
    return withNamespace(subcommand, undefined, "namespace of the Kubernetes cluster");
  };
  add("create", "create a cluster, wait for its API, and add it to your kubeconfig", createSettings).action(
    create,
  );
  add("ls", "list the clusters").action(list);
  add("show", "show a cluster's control plane, its nodes and what it waits for").action(show);
  add("kubeconfig", "print an administrator's kubeconfig", [
    serverSetting,
    { flags: "--merge", description: "add it to your kubeconfig instead, and select its context" },
    directSetting,
  ]).action(kubeconfig);
  add("upgrade", "replace the control plane and then the nodes, one at a time", upgradeSettings).action(
    upgrade,
  );
  add("delete", "stop a cluster's pods and delete its objects", [
    {
      flags: "--volumes",
      description: "also delete the volumes of its claims, after asking",
      variable: "TEPUI_KUBERNETES_VOLUMES",
    },
    yesSetting,
    timeoutSetting,
  ]).action(remove);
  return command;
}

async function list(flags: ServiceFlags): Promise<void> {
  const clusters = await fetchClusters(await createServicesClient(flags), flags);
  printList(flags, clusters, "No Kubernetes clusters. Create one with: tepui kubernetes create NAME", {
    NAME: ({ name }) => name,
    NAMESPACE: ({ namespace }) => namespace ?? "-",
    VERSION: ({ status }) => status.version ?? "-",
    "CONTROL PLANE": ({ status, replicas }) =>
      `${status.controlPlane.filter(({ state }) => state === "ready").length}/${replicas}`,
    NODES: ({ status }) => status.nodes.length,
    PODS: ({ status }) => status.pods.running,
    STATUS: describeStatus,
  });
}

async function show(name: string, flags: ServiceFlags): Promise<void> {
  const cluster = await fetchCluster(await createServicesClient(flags), name, flags);
  if (flags.json === true) return printJson(cluster);
  const { status, programs, minNodes = 0 } = cluster;
  const usage =
    status.store === undefined ? "" : `, ${status.store.usedMb} of ${status.store.quotaMb} MiB used`;
  const readyNodes = status.nodes.filter(({ state }) => state === "ready").length;
  const addOns = Object.entries(cluster.addOns ?? {}).map(([addOn, { image }]) => `${addOn} from ${image}`);
  const downloads = Object.entries(programs.downloads).map(([program, { uri }]) => `${program} from ${uri}`);
  const facts = {
    Name: cluster.name,
    Namespace: cluster.namespace ?? "-",
    Status: describeStatus(cluster),
    Version: status.version ?? "-",
    Pods: `${status.pods.running} running, ${status.pods.waiting} waiting`,
    Storage: cluster.etcdServers.join(", ") || `Tepui's store${usage}`,
    Programs: [...downloads, programs.directory ?? [], "the agents' PATH"].flat().join(", "),
    "Service range": cluster.serviceRange,
    "Node ports": cluster.nodePortRange,
    "Idle timeout": `${cluster.nodeIdleTimeoutMs / 1_000} s`,
    "Minimum nodes": `${minNodes}${readyNodes < minNodes ? ` (${readyNodes} ready)` : ""}`,
    "Add-ons": addOns.join(", ") || "none",
  };
  print(Object.entries(facts).map(([label, value]) => `${label.padEnd(15)}${value}`));
  const stateOf = ({ state, generation }: MemberStatus) =>
    `${state}${generation < cluster.generation ? ", to be replaced" : ""}`;
  const members = [
    ...status.controlPlane.map((each) => ["control plane", each.hostname, stateOf(each)]),
    ...status.nodes.map((each) => ["node", each.hostname, stateOf(each)]),
  ];
  if (members.length > 0) print(["", ...table(["KIND", "AGENT", "STATUS"], members)]);
  if (status.pods.waiting > 0)
    print([
      "",
      "List the waiting pods with kubectl get pods -A. For the reason, run: tepui why NAMESPACE/POD",
    ]);
}

async function kubeconfig(
  given: string,
  flags: ServiceFlags & ContextFlags & { readonly merge?: boolean },
): Promise<void> {
  const client = await createServicesClient(flags);
  const { name } = await fetchCluster(client, given, flags);
  const issued = await fetchKubeconfig(client, name, flags.server);
  const lines =
    flags.merge === true
      ? await addContext(kubeconfigPath(), issued, flags)
      : formatKubeconfig(issued.config).trimEnd().split("\n");
  printResult(flags, issued.config, lines);
}

function describeStatus({ status: { phase, reason } }: ClusterView): string {
  return reason === null ? phase : `${phase}: ${reason}`;
}
