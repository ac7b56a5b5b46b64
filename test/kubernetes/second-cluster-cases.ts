// A second Kubernetes beside `dev`, with an external etcd, a downloaded program and a missing one. The cases need the pod
// db-0 in `dev`. They leave the cluster `second` with the pod `blocked`, which has a claim and waits for db-0's agent.
import { rename } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { KubernetesSite } from "./cluster.ts";
import { WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 500 };

const CLAIM = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "16Mi" } } },
};

/** A kubeconfig of its own keeps `dev` the current context of the other cases. */
export const USE_SECOND = "export KUBECONFIG=~/second.yaml";

export function testSecondCluster(site: () => KubernetesSite): void {
  const run = (script: string) => site().run(`${USE_SECOND}\n${script}`);
  const bin = (name: string) => join(site().directory, "bin", name);

  test("create names a wrong checksum, and upgrade warns of a missing node program", async () => {
    const { workstation } = site();
    const etcd = `http://${workstation.address}:2379`;
    workstation.start("etcd", ["etcd", "--listen-client-urls", etcd, "--advertise-client-urls", etcd]);
    const scheduler = bin("kube-scheduler");
    const checksum = (await run(`sha256sum ${scheduler}`)).slice(0, 64);
    const download = `--download kube-scheduler=file://${scheduler} --sha256 kube-scheduler=`;
    const flags = `--pause-image docker.io/library/pause --etcd-servers ${etcd}`;
    await expect(run(`tepui kubernetes create second ${flags} ${download}${"0".repeat(64)}`)).rejects.toThrow(
      new RegExp(`cannot download kube-scheduler .*: its SHA-256 is ${checksum}, not 0+`),
    );
    const warning = /agent host-\d cannot run pods, because it does not have kube-proxy/;
    await rename(bin("kube-proxy"), bin("kube-proxy.hidden"));
    try {
      expect(await run(`tepui kubernetes upgrade second ${download}${checksum}`)).toMatch(warning);
      expect(await run("tepui kubernetes show second")).toMatch(warning);
    } finally {
      await rename(bin("kube-proxy.hidden"), bin("kube-proxy"));
    }
  }, 300_000);

  test("--etcd-servers keeps the objects in that etcd", async () => {
    await run("tepui kubernetes kubeconfig second --merge; kubectl create configmap marker");
    const key = Buffer.from("/registry/configmaps/default/marker").toString("base64");
    const url = `http://${site().workstation.address}:2379/v3/kv/range`;
    expect(JSON.parse(await run(`curl -sS ${url} -d '{"key":"${key}"}'`)).count).toBe("1");
    const stores = await site().workstation.run("tepui store ls", { env: site().admin });
    expect(stores).toContain("kubernetes-dev.data");
    expect(stores).not.toContain("kubernetes-second.data");
  });

  test("a pod that needs another cluster's node says so", async () => {
    const nodeName = await site().run("kubectl get pod db-0 -o jsonpath={.spec.nodeName}");
    const spec = { nodeName, volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] };
    await run(`
      echo '${JSON.stringify(CLAIM)}' | kubectl create -f -
      kubectl run blocked --image pause --overrides '${JSON.stringify({ spec })}'`);
    const events = "kubectl get events --field-selector reason=WaitingForResources";
    await expect.poll(() => run(events), POLL).toContain("a node of only one cluster");
    expect(await run("tepui why default/blocked")).toContain("a node of only one cluster");
  }, 300_000);
}
