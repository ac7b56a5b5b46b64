// The configuration files of containerd, the kubelet and kube-proxy. YAML files are written as JSON.
import { join } from "node:path";
import { parseEnv } from "node:util";
import { stringify } from "smol-toml";
import type { DelegatedNetwork } from "../../../contract/container-options/delegated-network.ts";
import type { AgentGpus } from "../../../contract/executor-labels.ts";
import { isAtLeast, type Versions } from "../executors/versions.ts";
import type { ClusterSpec } from "../model.ts";
import { PODS_PER_NODE_MAX } from "../network/labels.ts";
import { CLUSTER_DOMAIN } from "../network/pod-network.ts";
import { singleKubeconfig } from "../pki/single-kubeconfig.ts";
import { POD_PIDS_MAX, UNUSED_IMAGE_HOURS_MAX } from "./limits.ts";
import { CONTAINERD_ROOT, CONTAINERD_SOCKET, CONTAINERD_STATE, KUBELET_PORT, KUBELET_ROOT } from "./paths.ts";

export interface NodeSettings {
  readonly spec: Pick<ClusterSpec, "pauseImage">;
  readonly versions: Versions<"kubelet" | "containerd">;
  readonly nodeName: string;
  /** The Node's InternalIP. */
  readonly address: string;
  readonly network: DelegatedNetwork;
  readonly cgroupRoot: string;
  /** The executor's own. The programs' defaults would make the kernel kill the agent before them. */
  readonly oomScoreAdj: number;
  readonly pkiDir: string;
  /** The host's resolver configuration, for pods with `dnsPolicy: Default`. */
  readonly resolvConf: string;
  /** The port of the local forwarder to the API servers. */
  readonly apiPort: number;
  /** Undefined if the agent has none. */
  readonly gpus?: AgentGpus | undefined;
}

/** Version 2 of the format, which containerd 1.6 and 1.7 read and containerd 2 migrates. */
export function containerdConfiguration({
  spec,
  versions,
  network,
  oomScoreAdj,
  gpus,
}: NodeSettings): string {
  const since = (version: string) => isAtLeast(versions.containerd, version);
  const plugins = since("2.1") ? { bin_dirs: [network.cniPluginDir] } : { bin_dir: network.cniPluginDir };
  return stringify({
    version: 2,
    root: CONTAINERD_ROOT,
    state: CONTAINERD_STATE,
    oom_score: oomScoreAdj,
    // The first creates /opt/containerd, and the second would load the host's plugins.
    disabled_plugins: ["io.containerd.internal.v1.opt", "io.containerd.nri.v1.nri"],
    grpc: { address: CONTAINERD_SOCKET },
    plugins: {
      "io.containerd.grpc.v1.cri": {
        sandbox_image: spec.pauseImage,
        stream_server_address: "127.0.0.1",
        // No pod gets a lower OOM score than the node.
        restrict_oom_score_adj: true,
        // For device plugins. containerd 1.6 lacks CDI, and containerd 2 enables it by default.
        ...(since("1.7") && !since("2.0") ? { enable_cdi: true } : {}),
        ...(since("1.7") && gpus !== undefined ? { cdi_spec_dirs: gpus.specDirs } : {}),
        // Without CDI, this gives a device to the user of the container, as CDI does.
        ...(!since("1.7") && gpus !== undefined ? { device_ownership_from_security_context: true } : {}),
        netns_mounts_under_state_dir: true,
        // As in the agent's own containers, and by default since containerd 2.
        enable_unprivileged_ports: true,
        enable_unprivileged_icmp: true,
        // On cgroup v2, the agent does not delegate this controller.
        disable_hugetlb_controller: true,
        containerd: { discard_unpacked_layers: true },
        cni: { conf_dir: network.cniConfigDir, ...plugins },
        registry: { config_path: "/etc/containerd/certs.d" },
      },
    },
  });
}

export function kubeletConfiguration(settings: NodeSettings): object {
  const { address, network, cgroupRoot, oomScoreAdj, pkiDir } = settings;
  return {
    apiVersion: "kubelet.config.k8s.io/v1beta1",
    kind: "KubeletConfiguration",
    address,
    port: KUBELET_PORT,
    readOnlyPort: 0,
    healthzPort: 0,
    tlsCertFile: join(pkiDir, "kubelet-server.crt"),
    tlsPrivateKeyFile: join(pkiDir, "kubelet-server.key"),
    authentication: {
      anonymous: { enabled: false },
      webhook: { enabled: true },
      x509: { clientCAFile: join(pkiDir, "ca.crt") },
    },
    authorization: { mode: "Webhook" },
    containerRuntimeEndpoint: `unix://${CONTAINERD_SOCKET}`,
    volumePluginDir: join(KUBELET_ROOT, "volume-plugins"),
    clusterDomain: CLUSTER_DOMAIN,
    clusterDNS: [network.hostAddress],
    resolvConf: settings.resolvConf,
    maxPods: PODS_PER_NODE_MAX,
    podPidsLimit: POD_PIDS_MAX,
    cgroupDriver: "cgroupfs",
    cgroupRoot,
    failCgroupV1: false,
    failSwapOn: false,
    oomScoreAdj,
    protectKernelDefaults: true,
    makeIPTablesUtilChains: false,
    // The kubelet measures the whole machine, and would evict pods for what other tasks use.
    evictionHard: {
      "memory.available": "0%",
      "nodefs.available": "0%",
      "nodefs.inodesFree": "0%",
      "imagefs.available": "0%",
    },
    // Below the 90% at which the agent removes sandboxes.
    imageGCHighThresholdPercent: 85,
    imageGCLowThresholdPercent: 80,
    imageMaximumGCAge: `${UNUSED_IMAGE_HOURS_MAX}h`,
  };
}

export function kubeProxyConfiguration(settings: NodeSettings, kubeconfig: string): object {
  return {
    apiVersion: "kubeproxy.config.k8s.io/v1alpha1",
    kind: "KubeProxyConfiguration",
    clientConnection: { kubeconfig },
    hostnameOverride: settings.nodeName,
    mode: "nftables",
    clusterCIDR: settings.network.range,
    healthzBindAddress: "127.0.0.1:10256",
    metricsBindAddress: "127.0.0.1:10249",
    oomScoreAdj: settings.oomScoreAdj,
    // Zero leaves the machine's setting as it is.
    conntrack: { maxPerCore: 0, min: 0, tcpEstablishedTimeout: "0s", tcpCloseWaitTimeout: "0s" },
  };
}

/** Refers to the certificate by its path, so that a program loads a renewed one by itself. */
export function kubeconfigOf(identity: string, { pkiDir, apiPort }: NodeSettings): object {
  const file = (name: string) => join(pkiDir, name);
  const cluster = { server: `https://127.0.0.1:${apiPort}`, "certificate-authority": file("ca.crt") };
  const user = { "client-certificate": file(`${identity}.crt`), "client-key": file(`${identity}.key`) };
  return singleKubeconfig("default", cluster, user);
}

/** Tasks do not inherit the agent's proxy and CA variables, so image pulls take them from its environment file. */
export function pullVariables(environmentFile: string): Record<string, string> {
  const isForPulls = (name: string) => /^((https?|no)_proxy|SSL_CERT_(FILE|DIR))$/i.test(name);
  const entries = Object.entries(parseEnv(environmentFile)).filter(([name]) => isForPulls(name));
  return Object.fromEntries(entries.map(([name, value = ""]) => [name, value]));
}
