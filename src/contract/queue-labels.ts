// The task labels that the queue reads. A task that is launched from an offer for a demand does not need the first two.

/** The id of the demand that the task belongs to. */
export const DEMAND_LABEL = "TEPUI_DEMAND";
/** The id of the task's gang, and of the gang's demand. */
export const GANG_LABEL = "TEPUI_GANG";
/** "true" lets fair share preempt the task within its time limit. */
export const PREEMPTIBLE_LABEL = "TEPUI_PREEMPTIBLE";
/** For how many whole seconds the task's earlier attempts ran before they were preempted. */
export const LOST_SECONDS_LABEL = "TEPUI_LOST_SECONDS";
