// The command and the event that record a decision of the master not to act.
import { isSkipDue, skipAction, skipAt, withSkip } from "../../kernel/declarations/skips.ts";
import { putRecord } from "../backups/records.ts";
import { accepted, type Decision } from "../decide/decision.ts";
import type { EventKinds } from "../event-kinds/event-kind.ts";
import type { ClusterState } from "../model.ts";
import { findNamedVolume } from "../named-volumes/model.ts";
import type { RecordSkip } from "./types.ts";

/** Whether the command would produce an event. A caller that checks often uses it to submit nothing in vain. */
export function wouldRecordSkip(
  state: ClusterState,
  { reason, volume }: RecordSkip,
  wallMs: number,
): boolean {
  const owner = volume === undefined ? state : findNamedVolume(state, volume)?.backups;
  return owner !== undefined && isSkipDue(owner.skips, skipAt(wallMs, reason));
}

export function decideRecordSkip(state: ClusterState, command: RecordSkip, wallMs: number): Decision {
  return accepted(wouldRecordSkip(state, command, wallMs) ? [{ ...command, kind: "ActionSkipped" }] : []);
}

export const SKIP_EVENTS = {
  ActionSkipped: {
    since: 13,
    evolve: (state, event, wall) => {
      const skip = skipAt(wall, event.reason, event.about);
      const volume = event.volume && findNamedVolume(state, event.volume);
      if (event.volume === undefined) state.skips = withSkip(state.skips, skip);
      else if (volume?.backups !== undefined)
        putRecord(state, {
          ...volume,
          backups: { ...volume.backups, skips: withSkip(volume.backups.skips, skip) },
        });
    },
    preserve: (cow) => cow.namedVolumes(),
    text: (e) => `${e.volume === undefined ? "the leader" : `volume ${e.volume.name}`} ${skipAction(e)}`,
  },
} satisfies Partial<EventKinds>;
