// A real dockerd on a machine without a route out, to compare Tepui with.
import { existsSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { assertDefined } from "../../src/kernel/assert.ts";
import { removeCgroup } from "../machines/setup-cluster.ts";
import { createSite, type Site } from "../machines/site.ts";
import { eventually } from "../support/cluster.ts";
import { createClient, type DockerClient, installDockerCli } from "./client.ts";
import { ensureDocker } from "./programs.ts";

const CGROUP_ROOT = "/sys/fs/cgroup";

export interface ReferenceSite extends Site {
  readonly client: DockerClient;
}

export async function startReference(): Promise<ReferenceSite> {
  const { dockerdRoot } = await ensureDocker();
  const site = await createSite("ref", 1);
  await installDockerCli(site);
  const machine = assertDefined(site.servers[0], "the machine");
  const registry = `${site.workstation.address}:5000`;
  const settings = {
    "registry-mirrors": [`http://${registry}`],
    "insecure-registries": [registry],
    "cgroup-parent": `/${site.name}`,
    "init-path": "/usr/bin/tini-static",
    "userland-proxy-path": join(dockerdRoot, "usr/sbin/docker-proxy"),
    containerd: "/run/containerd/containerd.sock",
    dns: [site.workstation.address],
  };
  await machine.write("/etc/docker/daemon.json", JSON.stringify(settings));
  // This dockerd creates its own bridge.
  await machine.run("ip link delete docker0");
  const env = { DOCKER_SERVICE_PREFER_OFFLINE_IMAGE: "1" };
  const dockerd = machine.start("dockerd", [join(dockerdRoot, "usr/sbin/dockerd")], { env });
  await eventually("dockerd to listen", () => dockerd.log().includes("API listen on"));
  const client = await createClient(machine, "user", machine.address, {
    DOCKER_HOST: "unix:///run/docker.sock",
  });
  async function destroy(): Promise<void> {
    await site.destroy();
    const hierarchies = ["", ...(await readdir(CGROUP_ROOT))];
    for (const path of hierarchies.map((name) => join(CGROUP_ROOT, name, site.name)))
      if (existsSync(path)) await removeCgroup(path);
  }
  return { ...site, client, destroy };
}
