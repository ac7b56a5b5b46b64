// A stand-in for buildah's official image, built from this machine's buildah.
import { join } from "node:path";
import type { Site } from "../machines/site.ts";
import { pushImages, type Recipe } from "../system/application/images.ts";

export const BUILDER_IMAGE = "docker.io/library/buildah:latest";

const BUILDAH: Recipe = {
  name: "library/buildah",
  tag: "latest",
  build: `add "$(command -v buildah)"
    mkdir -p etc/containers run; mkdir -p -m 1777 var/tmp
    echo '{"default": [{"type": "insecureAcceptAnything"}]}' > etc/containers/policy.json
    touch etc/containers/registries.conf`,
  config: { Env: ["PATH=/usr/local/bin:/bin"], Volumes: { "/var/lib/containers": {} } },
};

export async function pushBuilderImage({ directory }: Pick<Site, "directory">): Promise<void> {
  await pushImages(join(directory, "registry"), [BUILDAH]);
}
