// Runs containerd and the kubelet with a node executor's mounts and configuration, which keep the kubelet from changing
// the machine's settings. Pods get addresses from the same CNI plugins, but do not reach other nodes.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { readVersions } from "../../../src/frameworks/kubernetes/executors/versions.ts";
import { prepareCgroup } from "../../../src/frameworks/kubernetes/node/cgroups.ts";
import {
  containerdConfiguration,
  kubeconfigOf,
  kubeletConfiguration,
  type NodeSettings,
} from "../../../src/frameworks/kubernetes/node/configuration.ts";
import { MOUNT_POINTS, prepareMounts } from "../../../src/frameworks/kubernetes/node/mounts.ts";
import { CONTAINERD_SOCKET } from "../../../src/frameworks/kubernetes/node/paths.ts";
import { eventually } from "../../../test/support/cluster.ts";
import { PAUSE_IMAGE } from "../side.ts";
import type { PlainNode } from "./start.ts";

const DIRECTORY = "/var/lib/plain-node";
const RANGE = "10.244.0.0/24";
const CNI = {
  cniVersion: "0.4.0",
  name: "pods",
  plugins: [
    { type: "ptp", ipam: { type: "host-local", subnet: RANGE } },
    { type: "portmap", capabilities: { portMappings: true } },
  ],
};

async function write(name: string, text: string): Promise<string> {
  await writeFile(join(DIRECTORY, name), text);
  return join(DIRECTORY, name);
}

const { name, address, cgroup, pkiDir, apiServer }: PlainNode = JSON.parse(process.env.NODE ?? "");
const cniConfigDir = join(DIRECTORY, "cni");
for (const path of [cniConfigDir, ...MOUNT_POINTS]) await mkdir(path, { recursive: true });
await prepareMounts(DIRECTORY, DIRECTORY);
const settings: NodeSettings = {
  spec: { pauseImage: PAUSE_IMAGE },
  versions: await readVersions({ kubelet: "kubelet", containerd: "containerd" }),
  nodeName: name,
  address,
  pkiDir,
  apiPort: 0,
  network: {
    cniConfigDir,
    cniPluginDir: "/usr/lib/cni",
    range: RANGE,
    addresses: [],
    device: "",
    hostAddress: address,
    nameServer: address,
  },
  cgroupRoot: (await prepareCgroup(cgroup)).root,
  oomScoreAdj: Number(await readFile("/proc/self/oom_score_adj", "utf8")),
  resolvConf: "/etc/resolv.conf",
};
await write("cni/pods.conflist", JSON.stringify(CNI));
const containerd = await write("containerd.toml", containerdConfiguration(settings));
spawn("containerd", [`--config=${containerd}`], { stdio: "inherit" });
await eventually("containerd to listen", () => existsSync(CONTAINERD_SOCKET));
const kubeconfig = JSON.stringify(kubeconfigOf("kubelet-client", settings)).replace("127.0.0.1:0", apiServer);
const kubelet = [
  `--config=${await write("kubelet.json", JSON.stringify(kubeletConfiguration(settings)))}`,
  `--kubeconfig=${await write("kubeconfig.json", kubeconfig)}`,
  ...[`--hostname-override=${name}`, `--node-ip=${address}`],
];
spawn("kubelet", kubelet, { stdio: "inherit" });
