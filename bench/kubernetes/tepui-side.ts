// Kubernetes on a secured Tepui cluster of three masters, as `tepui kubernetes create` sets it up.
import { parse } from "yaml";
import type { KubernetesSite } from "../../test/kubernetes/cluster.ts";
import { type Endpoint, metricOf, PAUSE_IMAGE, runClient, type Side } from "./side.ts";

const API_ADDRESS = `kubectl get endpointslices --selector kubernetes.io/service-name=kubernetes \
  -o jsonpath='{.items[0].endpoints[0].addresses[0]}:{.items[0].ports[0].port}'`;
const METRICS = "curl -fsS --cacert $TEPUI_CA --cert $TEPUI_CERT --key $TEPUI_KEY";

export async function startTepuiSide(site: KubernetesSite): Promise<Side> {
  const { workstation, servers, admin } = site;
  const start = performance.now();
  await site.run(`tepui kubernetes create dev --pause-image ${PAUSE_IMAGE}`);
  const endpoint = endpointOf(await site.run("tepui kubernetes kubeconfig dev"));
  await runClient(site, endpoint, { kind: "occupy-node" });
  const firstPodSeconds = (performance.now() - start) / 1_000;
  return {
    name: "Tepui",
    site,
    endpoint,
    firstPodSeconds,
    direct: { ...endpoint, server: await site.run(API_ADDRESS) },
    async logBytes() {
      const text = await workstation.run(`${METRICS} https://${servers[0]?.address}:5050/metrics`, {
        env: admin,
      });
      return metricOf(text, "tepui_log_written_bytes_total");
    },
  };
}

function endpointOf(kubeconfig: string): Endpoint {
  const { clusters, users } = parse(kubeconfig);
  const [{ cluster }] = clusters;
  const [{ user }] = users;
  return {
    server: new URL(cluster.server).host,
    credentials: {
      ca: atob(cluster["certificate-authority-data"]),
      cert: atob(user["client-certificate-data"]),
      key: atob(user["client-key-data"]),
    },
  };
}
