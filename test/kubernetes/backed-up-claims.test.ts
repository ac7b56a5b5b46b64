// A claim is backed up while only its pod is frozen, and a new pod gets the restored files.
// Guards: data.

import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import type { VolumeInfo } from "../../src/contract/named-volumes.ts";
import { createQuickRepository } from "../system/backups/quick-repository.ts";
import { CREATE, type KubernetesSite, startKubernetesSite } from "./cluster.ts";
import { WAIT_MS } from "./timeouts.ts";

const CLAIM = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "data" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "10Mi" } } },
};
const POLL = { timeout: WAIT_MS, interval: 1_000 };

let site: KubernetesSite;

const apply = (object: object) => site.run(`echo '${JSON.stringify(object)}' | kubectl apply -f -`);

function pod(name: string, spec: object, container: object = {}) {
  const command = ["sh", "-c", "trap exit TERM; sleep 1d & wait"];
  const containers = [{ name, image: "busybox", command, ...container }];
  return { apiVersion: "v1", kind: "Pod", metadata: { name }, spec: { containers, ...spec } };
}

const DB = pod(
  "db",
  { volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data" } }] },
  { volumeMounts: [{ name: "data", mountPath: "/data" }] },
);

/** Lists the frozen cgroups during a consistent pass. */
const restic = (file: string) => `#!/bin/sh
case "$*" in *tepui-data*consistency=*)
  grep -rlxE 'FROZEN|frozen 1' /sys/fs/cgroup --include freezer.state --include cgroup.events > ${file} 2> /dev/null;; esac
exec /usr/bin/restic "$@"`;

beforeAll(async () => {
  site = await startKubernetesSite({ masters: 1 });
});

afterAll(() => site?.destroy());

test("a pause freezes only the claim's pod, and a new pod gets the restored files", async () => {
  const frozen = join(site.directory, "frozen");
  await writeFile(join(site.directory, "bin/restic"), restic(frozen), { mode: 0o755 });
  await createQuickRepository(`${site.directory}/backups`, "correct horse");
  const repository = `tepui volume repository ${site.directory}/backups --repository-password-file -`;
  await site.workstation.run(`echo 'correct horse' | ${repository}`, { env: site.admin });
  await site.run(CREATE);
  await apply(CLAIM);
  await vi.waitFor(() => apply(DB), POLL);
  const write = (text: string) => site.run(`kubectl exec db -- sh -c 'echo ${text} > /data/file'`);
  const field = (name: string, path: string) => site.run(`kubectl get pod ${name} -o jsonpath={.${path}}`);
  await vi.waitFor(() => write("before"), POLL);
  await apply(pod("web", { nodeSelector: { "kubernetes.io/hostname": await field("db", "spec.nodeName") } }));
  await vi.waitFor(() => site.run("kubectl exec web -- true"), POLL);

  const [{ name }]: [VolumeInfo] = JSON.parse(await site.run("tepui volume ls --json"));
  await site.run(`tepui volume backup ${name}`);
  const cgroups = await readFile(frozen, "utf8");
  expect(cgroups).toContain(await field("db", "metadata.uid"));
  expect(cgroups).not.toContain(await field("web", "metadata.uid"));

  await write("after");
  await site.run("kubectl delete pod db");
  await vi.waitFor(() => site.run(`tepui volume restore ${name} --replace`), POLL);
  await apply(DB);
  await expect.poll(() => site.run("kubectl exec db -- cat /data/file"), POLL).toBe("before\n");
});
