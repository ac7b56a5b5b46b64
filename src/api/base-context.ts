// The dependencies that all parts of the API are built from.

import type { DrainWait } from "../kernel/agents/drain-run.ts";
import type { AgentId, MemberId } from "../kernel/ids.ts";
import type { Clock, Logger, Random } from "../kernel/ports.ts";
import type { Master } from "../master/types.ts";
import type { Admission } from "./admission/admission.ts";
import type { MoveProgressReports } from "./agents/move-progress.ts";
import type { DryRuns } from "./drains/dry-runs.ts";
import type { NamespaceReports } from "./health/namespace-reports.ts";
import type { Refusals } from "./health/refusals.ts";
import type { VolumeReports } from "./health/volume-reports.ts";
import type { Advertised, ApiLimits } from "./types.ts";

export interface BaseContext {
  readonly master: Master;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly limits: ApiLimits;
  /** Absent in simulations. */
  readonly namespaceReports?: NamespaceReports;
  readonly volumeReports?: VolumeReports;
  readonly refusals?: Refusals;
  readonly moveProgress?: MoveProgressReports;
  readonly drainWait?: (agentId: AgentId) => DrainWait | undefined;
  readonly dryRuns?: DryRuns;
  /** If absent, agents are not asked before tasks are stopped. */
  readonly admission?: Admission;
  readonly flags: Readonly<Record<string, string>>;
  /** The wall-clock time at which the API was created. */
  readonly startedAt: number;
  /** The leadership that the master last reported to its sink. False as soon as it loses leadership. */
  isLeading(): boolean;
  /** The current value of the HTTP Date header. */
  date(): string;
  /** Includes the port that the server is actually bound to. */
  advertised(): Advertised;
  memberApiAddress(memberId: MemberId): string | null;
}
