// The events that a replay repeats, because they come from operators, machines or outside frameworks.

import { traitsOfResource } from "../../placement/resources/metadata.ts";
import { isFor } from "../../state/event-kinds/readers.ts";
import type { Event } from "../../state/events.ts";
import { NAMED_VOLUMES_ROLE } from "../../state/named-volumes/model.ts";
import type { BuiltIns } from "./built-ins.ts";

/** @param batch the events of its log entry */
export function isReplayed(event: Event, batch: readonly Event[], { kinds }: BuiltIns): boolean {
  if (!isFor(event, "whatif", "sometimes")) return isFor(event, "whatif", "always");
  switch (event.kind) {
    case "FrameworkUpdated":
    case "FrameworkSuppressed":
    case "FrameworkRevived":
    case "DemandStated":
    case "ExecutorExited":
      return !kinds.has(event.frameworkId);
    case "RbdAssigned":
      return event.isMove === true;
    case "VolumeCreated":
      // The replayed launch of a service or a job creates its volume again, perhaps on another agent.
      return !batch.some(
        (each) =>
          each.kind === "VolumeMounted" &&
          each.name === event.name &&
          each.users.some(({ frameworkId }) => kinds.has(frameworkId)),
      );
    case "AgentResourcesConverted": {
      // The commands of named volumes convert the disk themselves.
      const isNamedVolume = [...event.consumed, ...event.converted].some(
        (each) => traitsOfResource(each).reservedTo === NAMED_VOLUMES_ROLE,
      );
      return !isNamedVolume && (event.by === null || !kinds.has(event.by.frameworkId));
    }
  }
}
