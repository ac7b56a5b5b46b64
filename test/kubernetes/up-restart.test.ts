// `tepui up --kubernetes --data-dir` keeps its objects and claims, also those that the previous release left.
// Guards: nothing beyond test/docker/up-restart.test.ts.

import { symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import { createSite } from "../machines/site.ts";
import { installVersion } from "../support/old-version.ts";
import { ensureKubernetes } from "../support/programs.ts";
import { WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 500 };
const DATABASE = `apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  selector: { matchLabels: { app: db } }
  template:
    metadata: { labels: { app: db } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - { name: db, image: busybox, command: [sleep, "9999"], volumeMounts: [{ name: data, mountPath: /data }] }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Mi } } }`;

test("a StatefulSet finds its data after each Ctrl-C", async () => {
  const site = await createSite("up", 1);
  onTestFinished(() => site.destroy());
  for (const path of await ensureKubernetes())
    await symlink(path, join(site.directory, "bin", basename(path)));
  const machine = assertDefined(site.servers[0], "the machine");
  // The test registry serves the default pause image under /library.
  const mirror = `http://${site.workstation.address}:5000/v2/library`;
  await machine.write(
    "/etc/containerd/certs.d/registry.k8s.io/hosts.toml",
    `server = "${mirror}"\noverride_path = true\n[host."${mirror}"]\noverride_path = true\n`,
  );
  const older = await installVersion("c7780866");
  for (const [run, command] of [older, ["tepui"], ["tepui"]].entries()) {
    const flags = ["--kubernetes", "--masters", "1", "--data-dir", "/var/lib/up"];
    const up = machine.start(`up-${run}`, [...command, "up", ...flags]);
    await expect.poll(up.log, POLL).toMatch(/The cluster is running|Stopped/);
    expect(up.log()).toContain("The cluster is running");
    if (run === 0) await machine.run(`echo '${DATABASE}' | kubectl apply -f -`);
    const mark = () => machine.run(`kubectl exec db-0 -- sh -c 'touch /data/${run}; ls /data | xargs'`);
    await expect.poll(mark, POLL).toBe(`${[0, 1, 2].slice(0, run + 1).join(" ")}\n`);
    await up.stop("SIGINT");
  }
});
