// The task labels that relate a launch to stated demand. A task that is launched from an offer for a demand needs neither.

/** The id of the demand that the task belongs to. */
export const DEMAND_LABEL = "TEPUI_DEMAND";
/** The id of the task's gang, and of the gang's demand. */
export const GANG_LABEL = "TEPUI_GANG";
