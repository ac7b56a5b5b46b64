// A stand-in for buildah's official image, built from this machine's buildah.
import { join } from "node:path";
import { DEFAULT_IMAGES } from "../../src/contract/images/defaults.ts";
import { storeStandIns } from "../images/stand-in.ts";
import type { Site } from "../machines/site.ts";

/** The site's registry mirrors only Docker Hub. */
export const BUILDER_IMAGE = DEFAULT_IMAGES.buildah.replace("quay.io", "docker.io");

const BUILD = `mkdir -p etc/containers run; mkdir -p -m 1777 var/tmp
  echo '{"default": [{"type": "insecureAcceptAnything"}]}' > etc/containers/policy.json
  touch etc/containers/registries.conf`;

export async function pushBuilderImage({ directory }: Pick<Site, "directory">): Promise<void> {
  await storeStandIns(join(directory, "registry"), [
    { image: DEFAULT_IMAGES.buildah, programs: {}, build: BUILD },
  ]);
}
