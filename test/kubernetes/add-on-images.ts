// Images with the real metrics-server and Traefik, for a site's registry.
import { join } from "node:path";
import { DEFAULT_IMAGES } from "../../src/contract/images/defaults.ts";
import { storeStandIns } from "../images/stand-in.ts";
import { metricsServerStandIn, traefikStandIn } from "../images/tools.ts";
import type { Site } from "../machines/site.ts";

const METRICS_SERVER = DEFAULT_IMAGES["metrics-server"].replace("registry.k8s.io", "docker.io");

/** For `create` and `upgrade`. The site's registry mirrors only Docker Hub, which has Traefik's default image. */
export const ADD_ON_FLAGS = `--add-on traefik --add-on metrics-server=${METRICS_SERVER}`;

export async function storeAddOnImages(site: Pick<Site, "directory">): Promise<void> {
  await storeStandIns(join(site.directory, "registry"), [
    await metricsServerStandIn(),
    await traefikStandIn(),
  ]);
}
