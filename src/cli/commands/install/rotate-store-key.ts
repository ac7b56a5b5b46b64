// The steps of `tepui rotate store-key`.
import { appendFile, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { StoreKeysView } from "../../../contract/calls/store-keys.ts";
import { newStoreKey, parseStoreKeys, storeKeyId } from "../../../host/auth/store-key.ts";
import { callLeader, clusterTarget } from "../../client/masters.ts";
import { type Rotation, type RotationStep, waitUntilReady } from "./rotation.ts";
import { write } from "./setup.ts";

const FILE = "store.key";
const RETIRED_FILE = "retired-store.keys";

export const STORE_KEY_STEPS: Readonly<Record<string, RotationStep>> = {
  async add(rotation) {
    const keys = await readKeys(rotation);
    const { used, masters } = await fetchView(rotation);
    // The copy would overwrite a key that was added on the masters by hand.
    const held = masters.flatMap((master) => master.keys ?? []);
    const lost = used.find(({ id }) => held.includes(id) && !keys.map(storeKeyId).includes(id));
    if (lost !== undefined)
      throw new Error(
        `secrets need the store key ${lost.id}, which ${rotation.name}/authority/${FILE} lacks: copy that file from a master first`,
      );
    const key = newStoreKey().trim();
    await writeKeys(rotation, [key, ...keys]);
    return {
      done: `Added the store key ${storeKeyId(key)}`,
      masterFiles: FILE,
      next: [`Then run:  tepui store reencrypt && tepui rotate store-key ${rotation.name} drop`],
    };
  },

  async drop(rotation) {
    const [key = "", ...old] = await readKeys(rotation);
    const current = storeKeyId(key);
    const findObstacles = async () => {
      const { masters } = await fetchView(rotation);
      const behind = masters.filter(({ keys }) => keys?.[0] !== current);
      return behind.map(
        ({ id, keys }) =>
          `master ${id} ${keys === null ? "does not respond" : `does not have ${current} as its first key`}`,
      );
    };
    await waitUntilReady(rotation, findObstacles, `Copy ${rotation.name}/authority/${FILE} to every master.`);
    const needed = (await fetchView(rotation)).used.find(({ id }) => id !== current);
    if (needed !== undefined)
      throw new Error(`secrets still need the store key ${needed.id}: run tepui store reencrypt`);
    const retired = join(rotation.dir, "authority", RETIRED_FILE);
    await appendFile(retired, toLines(old), { mode: 0o600, flush: true });
    await writeKeys(rotation, [key]);
    return {
      done: `Dropped all store keys but ${current}`,
      masterFiles: FILE,
      next: [
        `Older backups still need the dropped keys, which are now in ${rotation.name}/authority/${RETIRED_FILE}.`,
      ],
    };
  },
};

async function readKeys({ dir }: Rotation): Promise<readonly string[]> {
  const path = join(dir, "authority", FILE);
  return parseStoreKeys(await readFile(path, "utf8"), path);
}

async function writeKeys({ dir, plan }: Rotation, keys: readonly string[]): Promise<void> {
  for (const name of ["authority", ...plan.masters.map((each) => each.name)])
    await write(join(dir, name), { [FILE]: toLines(keys) });
}

function toLines(keys: readonly string[]): string {
  return keys.map((key) => `${key}\n`).join("");
}

async function fetchView({ client }: Rotation): Promise<StoreKeysView> {
  return await callLeader(clusterTarget(client), "GET /tepui/v1/store-keys");
}
