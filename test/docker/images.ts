// The images that the Docker tests pull, in addition to those of every site.
import { join } from "node:path";
import type { Machine } from "../machines/machine.ts";
import type { Site } from "../machines/site.ts";
import { eventually } from "../support/cluster.ts";
import { HTPASSWD } from "../support/registry.ts";
import { pushShopImages } from "../system/application/images.ts";

/** Adds real builds of `postgres:17`, `redis:7` and `nginx:1.27`, and `shop/web:1`, which has their clients. */
export async function pushApplicationImages({ directory }: Site): Promise<void> {
  await pushShopImages(join(directory, "registry"));
}

export const LOOPBACK_REGISTRY = "127.0.0.1:5001";

/** Starts a registry that needs a password. Machines can share the directory. */
export async function serveLoopbackRegistry(machine: Machine, directory: string): Promise<void> {
  const config = {
    version: 0.1,
    storage: { filesystem: { rootdirectory: directory } },
    http: { addr: LOOPBACK_REGISTRY },
    auth: { htpasswd: { realm: "test", path: "/etc/htpasswd" } },
  };
  await machine.write("/etc/htpasswd", HTPASSWD);
  await machine.write("/etc/registry.yml", JSON.stringify(config));
  await machine.write(
    `/etc/containerd/certs.d/${LOOPBACK_REGISTRY}/hosts.toml`,
    `server = "http://${LOOPBACK_REGISTRY}"`,
  );
  const registry = machine.start("registry", ["docker-registry", "serve", "/etc/registry.yml"]);
  await eventually("the registry to listen", () => registry.log().includes("listening on"));
}
