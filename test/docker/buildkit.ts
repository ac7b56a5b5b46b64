// Stand-ins for the official images of BuildKit and its Dockerfile frontend, and buildx for a client.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { DEFAULT_IMAGES } from "../../src/contract/images/defaults.ts";
import { storeStandIns } from "../images/stand-in.ts";
import type { Site } from "../machines/site.ts";
import { pushImages } from "../system/application/images.ts";
import type { DockerClient } from "./client.ts";
import { ensureBuildKit } from "./programs.ts";

/** The site's registry mirrors Docker Hub, so the services need no setting. */
export async function pushBuildKitImage({ directory }: Pick<Site, "directory">): Promise<void> {
  const { directory: programs } = await ensureBuildKit();
  const own = {
    buildkitd: join(programs, "buildkitd"),
    "buildkit-runc": '#!/bin/sh\nexec /opt/runc "$@"',
    "buildkitd-entrypoint": '#!/bin/sh\nexec buildkitd "$@"',
  };
  // The runc on the tests' PATH may need a loader that the image lacks.
  const build = 'install -D "$(PATH=/usr/sbin:/usr/bin type -P runc)" opt/runc; libraries opt/runc';
  await storeStandIns(join(directory, "registry"), [
    { image: DEFAULT_IMAGES.buildKit, programs: own, build },
  ]);
  await pushImages(join(directory, "registry"), [
    {
      name: "docker/dockerfile",
      tag: "1",
      build: `cp ${programs}/dockerfile-frontend bin/`,
      config: {
        Env: [],
        Entrypoint: ["/bin/dockerfile-frontend"],
        Labels: { "moby.buildkit.frontend.network.none": "true" },
      },
    },
  ]);
}

/** Installs buildx, and removes the variable with which the other tests avoid it. */
export async function useBuildx({ env }: DockerClient): Promise<void> {
  const { buildx } = await ensureBuildKit();
  // conda-forge's build reports version 0.0.0, which Compose rejects.
  const plugin = `#!/bin/sh
[ "$1" = docker-cli-plugin-metadata ] || exec ${buildx} "$@"
echo '{"SchemaVersion": "0.1.0", "Vendor": "Docker Inc.", "Version": "v0.34.1"}'`;
  await writeFile(join(env.HOME ?? "", ".docker/cli-plugins/docker-buildx"), plugin, { mode: 0o755 });
  Object.assign(env, { DOCKER_BUILDKIT: "" });
}
