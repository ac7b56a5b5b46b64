// Makes this agent the one writer of an image, and mounts it. An attempt may end after any step. The next one begins with
// a new client, so a fenced or rebooted machine never mounts without a new compare-and-set.

import { errorMessage } from "../../../kernel/errors.ts";
import type { CephAccess, RbdAssignment } from "../../../kernel/volumes/rbd.ts";
import type { BlockStorage, ImageDescription } from "./block-storage.ts";
import {
  ABANDONED_KEY_PREFIX,
  blockImageOf,
  CLIENT_KEY_PREFIX,
  clientsOf,
  FORMATTING_KEY,
  findImage,
  findOrphans,
  MOUNTED_KEY_PREFIX,
  wasMounted,
} from "./images.ts";

export interface Takeover {
  readonly storage: BlockStorage;
  readonly access: CephAccess;
  /** As it was when the attempt began. */
  readonly assignment: RbdAssignment;
  readonly dir: string;
  /** The last client that this agent has detached. It needs no entry in the blocklist. */
  readonly detached: string | null;
  /** Whether the assignment still applies. It only saves work: the agent may not know of a later one. */
  isCurrent(): boolean;
  /** The compare-and-set. Resolves to whether the log has made the client the holder. */
  claim(address: string): Promise<boolean>;
  /** The file system needs a full check. */
  onErrors(): void;
}

/** @returns the address of the mounted client, or null if the caller must detach and decide again */
export async function takeOver(takeover: Takeover): Promise<string | null> {
  const { storage, access, assignment, detached, isCurrent } = takeover;
  const [image, former] = [blockImageOf(assignment), assignment.holder];
  const before = await findOrCreate(takeover);
  if (!isCurrent()) return null;
  if (former !== null && former !== detached) await fence(takeover, former);
  if (!isCurrent()) return null;
  const address = await storage.attach(access, image);
  // Each client records itself and then reads, so of any two, at least one sees the other.
  await storage.setMetadata(access, image, CLIENT_KEY_PREFIX + address, `${assignment.epoch}`);
  const found = await storage.describe(access, image);
  if (found === null || !(await takeover.claim(address))) return null;

  // A log that was restored from a backup does not know these. They were read before the claim succeeded, so none of
  // them is a later holder, however long this machine has been frozen since.
  const recorded = new Set([...clientsOf(before), ...clientsOf(found)]);
  const unfenced = [...recorded].filter((each) => ![address, former, detached].includes(each));
  for (const each of unfenced) await fence(takeover, each);
  // They may have written after this client attached, and only a new client is sure to read what they wrote.
  if (unfenced.length > 0 || !isCurrent()) return null;

  if (!wasMounted(found)) await prepareFirstMount(takeover, found, address);
  if (!isCurrent()) return null;
  await storage.mount(image, takeover.dir, takeover.onErrors);
  // A task may need the room at once. After a failure, it starts anyway, and the holder tries again.
  if (found.sizeMb < assignment.sizeMb) await grow(takeover).catch(() => undefined);
  return address;
}

export async function grow({
  storage,
  access,
  assignment,
  dir,
}: Pick<Takeover, "storage" | "access" | "assignment" | "dir">): Promise<void> {
  await storage.grow(access, blockImageOf(assignment), assignment.sizeMb);
  await storage.growFileSystem(blockImageOf(assignment), dir, assignment.sizeMb);
}

async function findOrCreate(takeover: Takeover): Promise<ImageDescription> {
  const { storage, access, assignment, isCurrent } = takeover;
  const { pool, image, name, sizeMb, initialized } = assignment;
  const found = await findImage(storage, access, assignment);
  if (found !== null) return found;
  if (initialized)
    throw new Error(
      `the image ${pool}/${image} is missing in Ceph. Bring it back, or run \`tepui volume restore ${name} --replace\``,
    );
  await assertNoOrphan(takeover);
  if (isCurrent()) await storage.create(access, blockImageOf(assignment), sizeMb);
  return { sizeMb, metadata: {} };
}

/** A database that starts empty accepts writes, which nobody can later merge with its real data. */
async function assertNoOrphan({ storage, access, assignment }: Takeover): Promise<void> {
  const { pool, image, orphans } = assignment;
  if (orphans === undefined) return;
  const { images } = await findOrphans(storage, access, { pool, ...orphans });
  const orphan = images.find(({ volume }) => volume !== undefined);
  if (orphan !== undefined)
    throw new Error(
      `the masters were restored, and an orphaned image of ${orphan.sizeMb} MB has data of a volume with this name. To use that data, an admin must run \`rbd rename ${pool}/${orphan.image} ${pool}/${image}\`. To start empty, see "Orphaned images" in the guide "Volumes on Ceph"`,
    );
}

async function fence({ storage, access, assignment }: Takeover, address: string): Promise<void> {
  await storage.fence(access, address).catch((cause: unknown) => {
    throw new Error(`cannot fence the former holder ${address}: ${errorMessage(cause)}`, { cause });
  });
  await storage.setMetadata(access, blockImageOf(assignment), CLIENT_KEY_PREFIX + address, null);
}

/** An image that has data but no marks, such as one that an operator has imported, is mounted as it is. */
async function prepareFirstMount(
  { storage, access, assignment }: Takeover,
  { metadata }: ImageDescription,
  address: string,
): Promise<void> {
  const [image, formatter] = [blockImageOf(assignment), metadata[FORMATTING_KEY]];
  const mark = (key: string, value: string) => storage.setMetadata(access, image, key, value);
  if (!assignment.initialized && (formatter !== undefined || (await storage.isEmpty(access, image)))) {
    if (formatter !== undefined) await mark(ABANDONED_KEY_PREFIX + formatter, "true");
    await mark(FORMATTING_KEY, address);
    await storage.format(image);
  }
  await mark(MOUNTED_KEY_PREFIX + address, `volume ${assignment.name}`);
}
