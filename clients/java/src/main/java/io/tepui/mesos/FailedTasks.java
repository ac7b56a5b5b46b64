package io.tepui.mesos;

import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;

/**
 * Prints the reason for a task failure to standard error, with the last lines of the task's stderr. Some frameworks, such as
 * Spark, discard the reason and then hang or report a lack of resources.
 */
final class FailedTasks {
  private static final class Printed {
    final long atMs;
    int since;

    Printed(long atMs) {
      this.atMs = atMs;
    }
  }

  private final Map<String, Printed> reasons = new LinkedHashMap<String, Printed>() {
    private static final long serialVersionUID = 1;

    @Override
    protected boolean removeEldestEntry(Map.Entry<String, Printed> eldest) {
      return size() > Limits.REASONS;
    }
  };

  private final TaskErrors errors;

  FailedTasks(TaskErrors errors) {
    this.errors = errors;
  }

  /** Repeats of a reason are counted instead of printed for a while. */
  void take(TaskStatus status, long nowMs) {
    TaskState state = status.getState();
    boolean isFailure = KnownTasks.hasEnded(state) && state != TaskState.TASK_FINISHED && state != TaskState.TASK_KILLED;
    if (!isFailure) return;
    String reason = state + (status.hasReason() ? " (" + status.getReason() + ")" : "") + ": " + status.getMessage();
    Printed before = reasons.get(reason);
    if (before != null && nowMs - before.atMs < Limits.SAME_REASON_MS) {
      before.since++;
      return;
    }
    reasons.remove(reason);
    reasons.put(reason, new Printed(nowMs));
    String more = before == null || before.since == 0 ? "" : "; " + before.since + " earlier tasks failed for the same reason";
    Notices.print("task " + status.getTaskId().getValue() + " ended as " + reason + more);
    errors.show(status);
  }
}
