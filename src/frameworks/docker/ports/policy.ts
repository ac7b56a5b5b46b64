// The settings that decide which host ports containers get.
import type { PortRange } from "../../../placement/resources/ports.ts";
import { DYNAMIC_PORT_MAX, DYNAMIC_PORT_MIN } from "./limits.ts";

export interface PortPolicy {
  readonly allowed: readonly PortRange[];
  /** The configured ports of this process, the masters and the agents. */
  ownPorts(): Promise<readonly number[]>;
}

/** The ranges for a request of any free port: Docker's own, as far as it is allowed. */
export function dynamicRanges(allowed: readonly PortRange[]): readonly PortRange[] {
  const within = ({ begin, end }: PortRange) =>
    allowed
      .map((each) => ({ begin: Math.max(each.begin, begin), end: Math.min(each.end, end) }))
      .filter((each) => each.begin <= each.end);
  const usual = within({ begin: DYNAMIC_PORT_MIN, end: DYNAMIC_PORT_MAX });
  return usual.length > 0 ? usual : within({ begin: 1024, end: 65_535 });
}
