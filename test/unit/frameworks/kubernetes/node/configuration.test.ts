// The settings that keep a node's programs off the network and away from the machine's own settings.
import { parse } from "smol-toml";
import { expect, test } from "vitest";
import {
  containerdConfiguration,
  kubeletConfiguration,
  kubeProxyConfiguration,
  type NodeSettings,
  pullVariables,
} from "../../../../../src/frameworks/kubernetes/node/configuration.ts";

const SETTINGS: NodeSettings = {
  spec: { pauseImage: 'example.com/pause"\n[x]' },
  versions: { kubelet: "v1.34.3", containerd: "v1.6.20" },
  nodeName: "host-1",
  address: "10.0.0.1",
  network: {
    cniConfigDir: `/var/lib/tepui/${"long/".repeat(40)}cni`,
    cniPluginDir: "/usr/lib/cni",
    addresses: ["10.200.0.2"],
    hostAddress: "10.200.0.254",
    nameServer: "10.200.0.253",
    range: "10.200.0.0/16",
    device: "tepui-vxlan",
  },
  cgroupRoot: "/tepui/node",
  oomScoreAdj: 100,
  pkiDir: "/private/pki",
  resolvConf: "/etc/resolv.conf",
  apiPort: 40_000,
};

test("the kubelet has one port, with authentication and authorization, and leaves the machine alone", () => {
  expect(kubeletConfiguration(SETTINGS)).toMatchObject({
    readOnlyPort: 0,
    healthzPort: 0,
    authentication: { anonymous: { enabled: false }, x509: { clientCAFile: "/private/pki/ca.crt" } },
    authorization: { mode: "Webhook" },
    protectKernelDefaults: true,
    makeIPTablesUtilChains: false,
    cgroupRoot: "/tepui/node",
    oomScoreAdj: 100,
  });
});

test("kube-proxy listens on loopback and leaves the conntrack settings alone", () => {
  expect(kubeProxyConfiguration(SETTINGS, "kubeconfig")).toMatchObject({
    healthzBindAddress: expect.stringMatching(/^127\./),
    metricsBindAddress: expect.stringMatching(/^127\./),
    conntrack: { maxPerCore: 0, tcpEstablishedTimeout: "0s", tcpCloseWaitTimeout: "0s" },
    oomScoreAdj: 100,
  });
});

test("containerd's socket does not depend on the work directory, and an image name stays text", () => {
  expect(parse(containerdConfiguration(SETTINGS))).toMatchObject({
    grpc: { address: "/run/containerd/containerd.sock" },
    plugins: {
      "io.containerd.grpc.v1.cri": { sandbox_image: SETTINGS.spec.pauseImage, restrict_oom_score_adj: true },
    },
  });
});

test("only proxy and CA variables of the agent's environment file reach containerd", () => {
  const file = '# Proxy\r\nHTTPS_PROXY="http://a:b@proxy:3128"\r\nno_proxy=.corp\r\nTEPUI_TOKEN=secret\r\n';
  expect(pullVariables(file)).toEqual({ HTTPS_PROXY: "http://a:b@proxy:3128", no_proxy: ".corp" });
});

test.each([
  ["v1.6.20", undefined, { bin_dir: "/usr/lib/cni" }],
  ["v1.7.24", true, { bin_dir: "/usr/lib/cni" }],
  ["v2.0.6", undefined, { bin_dir: "/usr/lib/cni" }],
  ["v2.1.0", undefined, { bin_dirs: ["/usr/lib/cni"] }],
])("containerd %s gets only the settings that it knows", (containerd, hasCdi, directories) => {
  const text = containerdConfiguration({ ...SETTINGS, versions: { ...SETTINGS.versions, containerd } });
  const cri = JSON.parse(JSON.stringify(parse(text))).plugins["io.containerd.grpc.v1.cri"];
  expect([cri.enable_cdi, cri.cni]).toEqual([
    hasCdi,
    { conf_dir: SETTINGS.network.cniConfigDir, ...directories },
  ]);
});
