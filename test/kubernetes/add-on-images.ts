// Images with the real metrics-server and Traefik, for a site's registry.
import { execFile } from "node:child_process";
import { stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { writeImageArchive } from "../../src/host/containers/busybox-image.ts";
import type { Site } from "../machines/site.ts";
import { ensureMetricsServer, ensureTraefik } from "../support/programs.ts";
import { storeImage } from "../support/registry.ts";

const run = promisify(execFile);

/** For `create` and `upgrade`. The site's registry mirrors only Docker Hub, which has Traefik's default image. */
export const ADD_ON_FLAGS =
  "--add-on traefik --add-on metrics-server=docker.io/library/metrics-server:v0.8.1";

/** The first call on a machine compiles metrics-server, which takes minutes. */
export async function storeAddOnImages(site: Pick<Site, "directory">): Promise<void> {
  const images = [
    { name: "metrics-server", tag: "v0.8.1", program: await ensureMetricsServer() },
    { name: "traefik", tag: "v3.7", program: await ensureTraefik() },
  ];
  for (const { name, tag, program } of images) {
    const config = { Entrypoint: [`/${basename(program)}`], Cmd: [] };
    await storeImage(join(site.directory, "registry"), {
      name: `library/${name}`,
      tag,
      inputs: [program, (await stat(program)).mtimeMs, config],
      build: async (archive) => writeImageArchive(archive, [await layerOf(program)], config),
    });
  }
}

/** conda-forge's Traefik needs the dynamic loader, so the layer also has the libraries of this machine's shell. */
async function layerOf(program: string): Promise<Buffer> {
  const libraries = (await run("ldd", ["/bin/sh"])).stdout.match(/\/\S+(?= \(0x)/g) ?? [];
  const args = [
    "--create",
    "--dereference",
    "--mode=755",
    ...libraries,
    "--directory",
    dirname(program),
    basename(program),
  ];
  return (await run("tar", args, { encoding: "buffer", maxBuffer: Infinity })).stdout;
}
