package io.tepui.mesos;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.scheduler.Protos.Call.Reconcile;

/**
 * The task states that the scheduler has seen. Launches and updates can be lost in a master failover, so the driver reconciles
 * every task with the new leader and filters out the states that the scheduler already knows.
 */
final class KnownTasks {
  private static final class Known {
    final SlaveID agent;
    final TaskState state;

    Known(SlaveID agent, TaskState state) {
      this.agent = agent;
      this.state = state;
    }
  }

  private final Map<TaskID, Known> tasks = new HashMap<>();
  /** Tasks that the driver, not the scheduler, is reconciling. */
  private final Set<TaskID> reconciling = new HashSet<>();

  synchronized void launched(TaskInfo task) {
    tasks.put(task.getTaskId(), new Known(task.getSlaveId(), TaskState.TASK_STAGING));
  }

  /** Returns the reconciliation requests for all non-terminal tasks. */
  synchronized List<Reconcile.Task> tasksToReconcile() {
    List<Reconcile.Task> tasksToReconcile = new ArrayList<>();
    for (Map.Entry<TaskID, Known> each : tasks.entrySet()) {
      tasksToReconcile.add(Reconcile.Task.newBuilder().setTaskId(each.getKey()).setSlaveId(each.getValue().agent).build());
    }
    reconciling.addAll(tasks.keySet());
    return tasksToReconcile;
  }

  /** The scheduler started its own reconciliation, so it must receive every response. */
  synchronized void onSchedulerReconcile() {
    reconciling.clear();
  }

  /** @return whether to pass the status to the scheduler */
  synchronized boolean take(TaskStatus status) {
    TaskID id = status.getTaskId();
    Known known = tasks.get(id);
    boolean isDriverReconciliation = status.getReason() == TaskStatus.Reason.REASON_RECONCILIATION && reconciling.remove(id);
    if (isDriverReconciliation && (known == null || known.state == status.getState())) return false;
    if (hasEnded(status.getState())) tasks.remove(id);
    else tasks.put(id, new Known(status.getSlaveId(), status.getState()));
    return true;
  }

  static boolean hasEnded(TaskState state) {
    switch (state) {
      case TASK_STAGING:
      case TASK_STARTING:
      case TASK_RUNNING:
      case TASK_KILLING:
      case TASK_UNREACHABLE:
        return false;
      default:
        return true;
    }
  }
}
