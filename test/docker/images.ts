// The images that the Docker tests pull, in addition to those of every site.
import { join } from "node:path";
import type { Site } from "../machines/site.ts";
import { pushShopImages } from "../system/application/images.ts";

/** Adds real builds of `postgres:17`, `redis:7` and `nginx:1.27`, and `shop/web:1`, which has their clients. */
export async function pushApplicationImages({ directory }: Site): Promise<void> {
  await pushShopImages(join(directory, "registry"));
}
