// Side effects that the core requests. They run in order, each only after the state changes that caused it are
// persisted. A call can be lost with the connection; reconciliation after the next subscription repairs that.

import type { SchedulerAction } from "../../runtime/core.ts";
import type { MarathonEvent, ReplacementCheck } from "../interfaces.ts";
import type { Commit } from "./applications/model.ts";

export type Action =
  | SchedulerAction
  | Commit
  | { readonly kind: "event"; readonly event: MarathonEvent }
  | { readonly kind: "set-volumes-aside"; readonly instanceId: string; readonly names: readonly string[] }
  | { readonly kind: "repairs-persisted" }
  | { readonly kind: "check-replacement"; readonly check: ReplacementCheck };
