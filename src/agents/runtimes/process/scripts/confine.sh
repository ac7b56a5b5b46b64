# `confine OOM_SCORE CGROUP...` sets the shell's OOM score and moves it into the cgroups.
confine() {
  # Some sandboxes reject the write, which must not fail the launch.
  { echo "$1" >/proc/self/oom_score_adj; } 2>/dev/null
  shift
  # Moving a process takes a global lock, which waits for an RCU grace period and meanwhile blocks all changes of cgroups. A
  # thread that moves itself needs no such lock. Only cgroup v1 allows that, through `tasks`.
  for cgroup; do
    if [ -f "$cgroup/tasks" ]; then echo 0 >"$cgroup/tasks"; else echo 0 >"$cgroup/cgroup.procs"; fi || return
  done
}
