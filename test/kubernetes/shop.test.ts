// A chart with an Ingress, an autoscaler, a NetworkPolicy, a spread StatefulSet and a DaemonSet, through a drain of each machine.
// Guards: nothing beyond test/system/volumes/moving.test.ts.
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import { ADD_ON_FLAGS, storeAddOnImages } from "./add-on-images.ts";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 2_000 };
const CURL = "curl -fsS -m 5";
const DIAGNOSE =
  "tepui kubernetes show dev; tepui volume ls; kubectl get nodes,pods,hpa -A -o wide; kubectl events | tail -40";
const READ_REPLICAS = `address=$(kubectl get ingress web -o jsonpath='{.status.loadBalancer.ingress[0].ip}')
  for replica in 0 1 2; do ${CURL} "$address/cgi-bin/db?db-$replica"; done`;

let site: KubernetesSite;
/** What the replicas wrote at their first start. */
let data: string;

const run = (script: string) => site.run(script);
const asAdmin = (script: string) => site.workstation.run(script, { env: site.admin });

async function readyOn(app: string): Promise<readonly string[]> {
  const pods = await run(
    `kubectl get pods -l app=${app} -o wide --no-headers | awk '$2 == "1/1" { print $(NF - 2) }'`,
  );
  return pods.split("\n").filter(Boolean).sort();
}

async function expectWorking(machines: KubernetesSite["servers"]): Promise<void> {
  const hostnames = machines.map(({ hostname }) => hostname);
  await expect.poll(() => readyOn("db"), POLL).toHaveLength(3);
  expect([...new Set(await readyOn("db"))]).toEqual(hostnames);
  await expect.poll(() => readyOn("exporter"), POLL).toEqual(hostnames);
  for (const { address } of machines)
    await expect.poll(() => run(`${CURL} ${address}:9100`), POLL).toBe("up\n");
  await expect.poll(() => run(READ_REPLICAS), POLL).toMatch(data ?? /^([\w-]{36}\n){3}$/);
  // Only the autoscaler raises the replicas.
  await expect.poll(() => run("kubectl scale deployment web --replicas 1"), POLL).toContain("scaled");
  await expect
    .poll(
      () => run("kubectl get deployment web -o jsonpath='{.spec.replicas} {.status.readyReplicas}'"),
      POLL,
    )
    .toBe("2 2");
  const reached =
    await run(`kubectl exec daemonset/exporter -- sh -c 'for host in web db-0.db:8080 db-1.db:8080 db-2.db:8080; do
    timeout 3 wget -qO- $host & done; wait' 2> /dev/null`);
  expect(reached).toBe("shop\n");
}

beforeAll(async () => {
  site = await startKubernetesSite({ masters: 1 });
  await storeAddOnImages(site);
  await run(`${CREATE} --min-nodes 3 ${ADD_ON_FLAGS}`);
}, 1_200_000);

beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => void process.stderr.write(await run(`set +e; (${DIAGNOSE}) 2>&1; true`))),
);

afterAll(() => site?.destroy());

test("the chart installs", async () => {
  await run(`helm install shop ${join(import.meta.dirname, "shop")} --wait ${WAIT}`);
  await expectWorking(site.servers);
  data = await run(READ_REPLICAS);
});

test("a replica's volume does not move to where its spread constraint would keep the pod waiting", async () => {
  const [{ name }] = JSON.parse(await run("tepui volume ls --json"));
  expect(await run(`! tepui volume move ${name} 2>&1`)).toContain("spread constraint");
  expect(await readyOn("db")).toHaveLength(3);
});

test.each([1, 2, 3])("and works while host-%i is drained", async (number) => {
  const drained = `host-${number}`;
  await asAdmin(`tepui agents drain ${drained} --wait 240`);
  await expectWorking(site.servers.filter(({ hostname }) => hostname !== drained));
  await asAdmin(`tepui agents reactivate ${drained}`);
  await expect.poll(() => readyOn("exporter"), POLL).toHaveLength(3);
});
