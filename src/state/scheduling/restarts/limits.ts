// Limits and timeouts of restart holds.

/** Restart holds in the cluster, and of one top-level role with its descendants. Further tasks restart through the queue. */
export const RESTART_HOLDS_MAX = 8_192;
export const RESTART_HOLDS_PER_TOP_ROLE_MAX = 512;

/** How long a hold waits for its replacement. All failures of one crash loop share this time. */
export const RESTART_HOLD_MS = 300_000;
/** A hold is extended up to this age while its task is stopping, or its agent or its framework is disconnected. */
export const RESTART_HOLD_MS_MAX = 3_600_000;
/** How long a framework has to state a restart, after it has learned of the task's end. */
export const RESTART_CLAIM_MS = 5_000;
/** How long a framework has to learn of a new agent on which a hold keeps room for its task. */
export const NEW_AGENT_CLAIM_MS = 60_000;
/** A framework may withdraw a restart just before its launch arrives, so the hold remains for this long. */
export const RESTART_WITHDRAWAL_MS = 500;

/** A task that ends this soon after its launch, without a KILL, continues a crash loop. */
export const CRASH_LOOP_RUN_MS_MAX = 60_000;
/** A crash loop is forgotten this long after its last failure. */
export const CRASH_LOOP_RESET_MS = 900_000;
/** Crash loops in the cluster. The oldest is forgotten. */
export const CRASH_LOOPS_MAX = 8_192;

/** The agents on which one demand tries to preempt restart holds in one pass. */
export const RESTART_AGENTS_TRIED_MAX = 8;
