// The volumes that have a backup policy, a restore or a verification, so that the scheduler does not scan all volumes.
import type { Event } from "../../state/events.ts";
import type { ClusterState } from "../../state/model.ts";
import { namedVolumeId } from "../../state/named-volumes/model.ts";
import type { NamedVolume } from "../../state/named-volumes/types.ts";
import type { BaseContext } from "../base-context.ts";

export class TrackedVolumes {
  readonly #master: BaseContext["master"];
  /** May include other volumes until the next `list`. */
  #ids = new Set<string>();
  #watched: { readonly state: ClusterState; readonly unwatch: () => void } | undefined;

  constructor(master: BaseContext["master"]) {
    this.#master = master;
  }

  list(): readonly NamedVolume[] {
    const state = this.#master.state();
    if (this.#watched?.state !== state) {
      this.stop();
      this.#ids = new Set(state.namedVolumes.keys());
      this.#watched = { state, unwatch: this.#master.watch((event) => this.#note(event)) };
    }
    const volumes: NamedVolume[] = [];
    for (const id of this.#ids) {
      const volume = state.namedVolumes.get(id);
      if (volume !== undefined && (volume.backups ?? volume.restore ?? volume.verification))
        volumes.push(volume);
      else this.#ids.delete(id);
    }
    return volumes;
  }

  stop(): void {
    this.#watched?.unwatch();
    this.#watched = undefined;
  }

  #note(event: Event): void {
    switch (event.kind) {
      case "VolumeBackupConfigured":
      case "VolumeRestoreStarted":
      case "VolumeVerificationRequested":
      case "VolumeAdopted":
        this.#ids.add(namedVolumeId(event));
    }
  }
}
