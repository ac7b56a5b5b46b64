// `tepui up --kubernetes` on one machine without a route out, from the start to Ctrl-C.
// Guards: nothing.
import { symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import { createSite } from "../machines/site.ts";
import { ensureKubernetes } from "../support/programs.ts";
import { HOST_STATE } from "./cluster.ts";
import { WAIT, WAIT_MS } from "./timeouts.ts";

const POLL = { timeout: WAIT_MS, interval: 500 };

test("a pod reaches the API server and a Service by name, and Ctrl-C leaves nothing behind", async () => {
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
  const before = await machine.run(HOST_STATE);

  const up = machine.start("up", ["tepui", "up", "--kubernetes", "--masters", "1"]);
  await expect.poll(up.log, POLL).toMatch(/The cluster is running|Stopped/);
  expect(up.log()).toContain("current context is now tepui-dev");
  await machine.run(`set -e
    kubectl run web --image nginx --port 80 --expose
    kubectl wait --for=condition=Ready pod/web ${WAIT}`);
  const fetch = (url: string) => machine.run(`kubectl exec web -- timeout 5 wget -O- ${url} 2>&1 || true`);
  await expect.poll(() => fetch("web"), POLL).toContain("Welcome to nginx");
  await expect.poll(() => fetch("kubernetes.default:443"), POLL).toContain("400 Bad Request");

  await up.stop("SIGINT");
  expect(up.log()).toContain("Stopped. No tasks are left running.");
  expect(await machine.run(HOST_STATE)).toBe(before);
  expect(await machine.run("kubectl config get-contexts -o name")).toBe("");
});
