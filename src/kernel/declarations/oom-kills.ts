// On cgroup v1, the kernel kills single processes for their memory, and their task may keep running.

/** A status label with the number of OOM kills that the task has survived. */
export const OOM_KILLS_LABEL = "tepui.oom-kills";
