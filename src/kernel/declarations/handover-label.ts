// Mesos kills the tasks of a draining agent immediately. A task with this label may keep running for the given number
// of seconds: its framework receives TASK_RUNNING with REASON_AGENT_DRAINING, starts a replacement elsewhere, and kills
// this task once the replacement works.
export const HANDOVER_LABEL = "TEPUI_HANDOVER_SECONDS";

/** The label's text for a service that has not set it. A drain that waits ignores this deadline. */
export const DEFAULT_HANDOVER = "600";

/** Declares that a task ends by itself, so that `tepui agents drain --wait` waits for it before it drains the agent. */
export const BATCH_LABEL = { key: "TEPUI_BATCH", value: "true" } as const;
