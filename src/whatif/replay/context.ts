// What the parts of one replay share.
import type { RunningJobs } from "../../frameworks/jobs/core/ports.ts";
import type { Services } from "../../frameworks/services/interfaces.ts";
import type { Workloads } from "../../kernel/built-in/frameworks.ts";
import type { Decision } from "../../state/decide.ts";
import type { QuickCluster } from "../../testkit/quick/cluster.ts";
import type { Observer } from "../observer.ts";
import type { Recording } from "../recording/recording.ts";
import type { Unknowns } from "../unknowns.ts";

export interface Replay {
  readonly cluster: QuickCluster;
  readonly recording: Recording;
  readonly observer: Observer;
  readonly unknowns: Unknowns;
}

/** See files.ts, which only the CLI loads. */
export interface AppliedFile {
  readonly kind: Workloads;
  /** Of its jobs, or of its apps, pods and groups. */
  readonly paths: readonly string[];
  defines(path: string): boolean;
  /** @throws ScenarioError */
  dueAt(recording: Recording): number;
  /** @throws ScenarioError */
  apply(
    replay: Replay,
    cores: { services(): Services | undefined; jobs(): RunningJobs | undefined },
  ): Promise<void>;
}

/** The cluster would refuse the change that the user asks about. */
export class ScenarioError extends Error {}

/** A request that succeeded in the log can fail in a replay, whose tasks are elsewhere. */
export function noteRefusal({ unknowns }: Replay, decision: Decision): void {
  if (decision.kind === "rejected") unknowns.add("refused-request", decision.rejection.message);
}
