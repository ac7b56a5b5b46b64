// The steps that act on the Ceph cluster. Each runs `rbd` or `ceph`, and needs only the capabilities of `profile rbd`.

import { errorMessage } from "../../../../kernel/errors.ts";
import type { CephAccess } from "../../../../kernel/volumes/rbd.ts";
import type { BlockImage, BlockStorage } from "../block-storage.ts";
import type { Commands } from "./commands.ts";
import { CEPH_COMMAND_MS_MAX, FENCE_SECONDS, IMAGE_SCAN_MS_MAX, SAMPLED_BLOCKS } from "./limits.ts";
import { poolSpace } from "./pool-space.ts";

/** Without a nonce, or with the nonce 0, Ceph would blocklist every client of the machine. */
const CLIENT_ADDRESS = /^(?:[\d.]+|\[[\da-f:.]+\]):\d+\/[1-9]\d*$/;
/** Clients have the port 0. */
const UNUSED_ADDRESS = "127.0.0.1:1/1";
/** The exit code is the same for a missing pool. */
export const NO_IMAGE = /rbd: (?:error opening image \S+|delete error): \(2\)/;
/** With `exclusive-lock`, clients would blocklist each other by their own decision, and only for an hour. */
export const FEATURES = "--image-feature=layering";

export function imageSteps(commands: Commands) {
  const ceph = (access: CephAccess, args: readonly string[]) => commands.run(["ceph", ...args], { access });
  const rbd = (access: CephAccess, args: readonly string[], timeoutMs = CEPH_COMMAND_MS_MAX) =>
    commands.run(["rbd", ...args], { access, timeoutMs });
  const sizeOf = async (access: CephAccess, image: BlockImage) =>
    JSON.parse(await rbd(access, ["info", "--format=json", "--", specOf(image)])).size / 2 ** 20;
  const metadataOf = async (access: CephAccess, image: BlockImage) =>
    JSON.parse(
      (await rbd(access, ["image-meta", "list", "--format=json", "--", specOf(image)])).trim() || "{}",
    );
  const list = async (access: CephAccess, pool: string): Promise<readonly string[]> =>
    JSON.parse(await rbd(access, ["ls", "--format=json", `--pool=${pool}`]));
  return {
    clusterId: async (access) => (await ceph(access, ["fsid"])).trim(),
    space: (access, pool) => poolSpace(pool, (args) => ceph(access, [...args, "--format=json"])),
    list,
    describe: (access, image) =>
      Promise.all([sizeOf(access, image), metadataOf(access, image)]).then(
        ([sizeMb, metadata]) => ({ sizeMb, metadata }),
        nullIf(NO_IMAGE),
      ),
    async isEmpty(access, image) {
      const args = ["diff", "--whole-object", "--format=json", "--", specOf(image)];
      return JSON.parse(await rbd(access, args, IMAGE_SCAN_MS_MAX)).length === 0;
    },
    async sample(access, image) {
      const reads = ["--io-type=read", "--io-pattern=rand", "--io-size=1K", `--io-total=${SAMPLED_BLOCKS}K`];
      await rbd(access, ["bench", ...reads, "--io-threads=64", "--", specOf(image)]);
    },
    async create(access, image, sizeMb) {
      const args = ["create", FEATURES, `--size=${Math.ceil(sizeMb)}M`, "--", specOf(image)];
      await rbd(access, args).catch(nullIf(/create error: \(17\)/));
    },
    async grow(access, image, sizeMb) {
      if ((await sizeOf(access, image)) >= sizeMb) return;
      await rbd(access, ["resize", "--no-progress", `--size=${Math.ceil(sizeMb)}M`, "--", specOf(image)]);
    },
    async remove(access, image) {
      await rbd(access, ["rm", "--no-progress", "--", specOf(image)], IMAGE_SCAN_MS_MAX).catch(
        async (error: unknown) => {
          // A removal that fails halfway can report a missing image too. The list includes half-removed images.
          if (!NO_IMAGE.test(errorMessage(error)) || (await list(access, image.pool)).includes(image.name))
            throw error;
        },
      );
    },
    async setMetadata(access, image, key, value) {
      if (value !== null) await rbd(access, ["image-meta", "set", "--", specOf(image), key, value]);
      else
        await rbd(access, ["image-meta", "remove", "--", specOf(image), key]).catch(
          nullIf(/no existing metadata key/),
        );
    },
    // OSDs learn of the entry lazily. A later client has the new OSD map, and an OSD gets that map before it serves the client.
    async fence(access, address) {
      if (!CLIENT_ADDRESS.test(address))
        throw new Error(`"${address}" is not the address of one Ceph client`);
      await ceph(access, ["osd", "blocklist", "add", address, String(FENCE_SECONDS)]);
    },
    // A user cannot read its own capabilities. This entry expires after a second.
    async checkFencing(access) {
      await ceph(access, ["osd", "blocklist", "add", UNUSED_ADDRESS, "1"]).catch((cause: unknown) => {
        throw new Error(
          `the user cannot fence clients, which needs mon 'profile rbd': ${errorMessage(cause)}`,
          { cause },
        );
      });
    },
    async isFenced(access, address) {
      return (await ceph(access, ["osd", "blocklist", "ls"])).split(/\s+/).includes(address);
    },
  } satisfies Partial<BlockStorage>;
}

export function specOf({ pool, name }: BlockImage): string {
  return `${pool}/${name}`;
}

export function nullIf(reason: RegExp): (error: unknown) => null {
  return (error) => {
    if (reason.test(errorMessage(error))) return null;
    throw error;
  };
}
