/** Task label: an integer, 0 by default. Tasks with a lower priority are preempted first. */
export const PRIORITY_LABEL = "TEPUI_PRIORITY";
