// Labels of an ExecutorInfo, for executors that host a runtime of their own, and the environment variables that agents
// give such executors. Each label needs `privileged` in the workload policy and an executor without an image.

/** `true`: the executor gets a cgroup below its own, in which it may create cgroups. */
export const DELEGATE_CGROUP_LABEL = "TEPUI_DELEGATE_CGROUP";
/** The maximum number of processes and threads of the executor and all its descendants, or `max`. */
export const PIDS_LIMIT_LABEL = "TEPUI_PIDS_LIMIT";
/** `true`: the executor's hard memory limit shrinks when tasks end. */
export const SHRINK_LIMITS_LABEL = "TEPUI_SHRINK_LIMITS";
/** A shell command that the agent runs after the executor has ended, with the executor's user and environment. */
export const CLEANUP_COMMAND_LABEL = "TEPUI_CLEANUP_COMMAND";

/** The delegated cgroup's path, relative to the root of each hierarchy. Unset if the agent cannot create cgroups. */
export const CGROUP_VARIABLE = "TEPUI_CGROUP";
/** The path of an executable that runs the agent's own `tepui`. */
export const COMMAND_VARIABLE = "TEPUI_COMMAND";
/** A directory that the sandbox file API does not serve. The agent removes it after the cleanup command. */
export const PRIVATE_DIR_VARIABLE = "TEPUI_PRIVATE_DIR";
/** The agent's own PATH. An executor's PATH is a fixed default. */
export const AGENT_PATH_VARIABLE = "TEPUI_AGENT_PATH";
