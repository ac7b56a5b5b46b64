// Has the volumes of a waiting task moved to one agent, because the task can run nowhere otherwise.
import type { VolumeInfo, VolumeListing } from "../../../contract/named-volumes.ts";
import { errorMessage } from "../../../kernel/errors.ts";
import { warn } from "../warnings.ts";
import type { Demand } from "./demand.ts";

export type Gather = (volumes: readonly VolumeInfo[], agentId: string | undefined) => Promise<boolean>;

export class VolumeGatherer {
  readonly #gather: Gather;
  /** For each set of volumes that a task waits for: whether their move has started. A move that fails is not repeated. */
  #started = new Map<string, boolean>();

  constructor(gather: Gather) {
    this.#gather = gather;
  }

  /** Returns whether a task has begun to wait for several volumes. */
  track(demands: readonly Demand[]): boolean {
    const before = this.#started;
    const keys = demands.flatMap((demand) => keyOf(demand) ?? []);
    this.#started = new Map(keys.map((key) => [key, before.get(key) ?? false]));
    return keys.some((key) => !before.has(key));
  }

  /** Never rejects. */
  async gather(demands: readonly Demand[], listing: VolumeListing): Promise<void> {
    const byName = new Map(listing.volumes.map((volume) => [volume.name, volume]));
    for (const demand of demands) {
      const key = keyOf(demand);
      if (key === undefined || this.#started.get(key) !== false) continue;
      const volumes = key.split(" ").flatMap((name) => byName.get(name) ?? []);
      const isStarted = await this.#gather(volumes, demand.agentId).catch((error: unknown) => {
        warn("TEPUI_VOLUMES_APART", `Cannot move the volumes ${key} to one agent: ${errorMessage(error)}`);
        return false;
      });
      if (!isStarted) continue;
      this.#started.set(key, true);
      // The listing is out of date now.
      return;
    }
  }
}

function keyOf({ namedVolumes = [] }: Demand): string | undefined {
  if (namedVolumes.length < 2) return undefined;
  return [...new Set(namedVolumes.map(({ name }) => name))].sort().join(" ");
}
