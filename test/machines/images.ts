// Stand-ins for the public images that the manual names, built from this machine's busybox and served by a real registry.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buildBusyboxArchive } from "../../src/host/containers/busybox-image.ts";
import { eventually } from "../support/cluster.ts";
import { storeImage } from "../support/registry.ts";
import type { Machine } from "./machine.ts";

const PORT = 5000;

function webServer(greeting: string): Readonly<Record<string, unknown>> {
  const script = `echo started; mkdir /www; echo '${greeting}' > /www/index.html; trap exit TERM; httpd -f -p 80 -h /www & wait`;
  return { Cmd: ["/bin/sh", "-c", script] };
}

const PAUSE = { Cmd: ["/bin/sh", "-c", "trap exit TERM; sleep 999999d & wait"] };

const IMAGES = [
  { name: "busybox", tag: "latest", config: {} },
  { name: "busybox", tag: "1.38", config: {} },
  { name: "pause", tag: "latest", config: PAUSE },
  { name: "pause", tag: "3.10.2", config: PAUSE },
  { name: "nginx", tag: "latest", config: webServer("Welcome to nginx") },
  { name: "nginx", tag: "1.30", config: webServer("Welcome to nginx") },
  { name: "nginx", tag: "1.31", config: webServer("Welcome to nginx 1.31") },
  { name: "nginx", tag: "alpine", config: webServer("Welcome to nginx on Alpine") },
];

/** Fills a registry's storage in `directory`/data. */
export async function storeImages(directory: string): Promise<void> {
  for (const { name, tag, config } of IMAGES) {
    const build = (archive: string) => buildBusyboxArchive(archive, config);
    await storeImage(directory, { name: `library/${name}`, tag, inputs: [config], build });
  }
}

/** @returns a `hosts.toml` that redirects all pulls to this registry */
export async function serveImages(machine: Machine, directory: string): Promise<string> {
  await storeImages(directory);
  const address = `${machine.address}:${PORT}`;
  const storage = { filesystem: { rootdirectory: join(directory, "data") } };
  const config = join(directory, "serve.yml");
  await writeFile(config, JSON.stringify({ version: 0.1, storage, http: { addr: address } }));
  const registry = machine.start("registry", ["docker-registry", "serve", config]);
  await eventually("the registry to listen", () => registry.log().includes("listening on"));
  // containerd 1.6 ignores a file without a host table, and then contacts the public registry.
  return `server = "http://${address}"\n[host."http://${address}"]\n`;
}
