package org.apache.mesos;

import org.apache.mesos.Protos.ExecutorInfo;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.SlaveInfo;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;

/**
 * The callbacks of an executor. The driver invokes them one at a time on a single thread, so long-running work belongs on another
 * thread. An exception aborts the driver. Optional callbacks do nothing by default.
 */
public interface Executor {
  /** Called once, before any other callback, when the executor has registered with the agent. */
  default void registered(ExecutorDriver driver, ExecutorInfo executorInfo, FrameworkInfo frameworkInfo, SlaveInfo slaveInfo) {}

  /** Called when the executor has reconnected to the agent. */
  default void reregistered(ExecutorDriver driver, SlaveInfo slaveInfo) {}

  /** Called when the connection to the agent is lost, for example during an agent restart. Tasks keep running. */
  default void disconnected(ExecutorDriver driver) {}

  /** Asks the executor to run a task and send status updates for it. */
  void launchTask(ExecutorDriver driver, TaskInfo task);

  /** Asks the executor to kill a task and send its terminal status update. */
  void killTask(ExecutorDriver driver, TaskID taskId);

  /** Delivers a message from the scheduler. */
  default void frameworkMessage(ExecutorDriver driver, byte[] data) {}

  /** Asks the executor to kill all tasks and exit. The driver stops when this method returns. */
  void shutdown(ExecutorDriver driver);

  /** Reports a fatal error. The driver has already been aborted. */
  void error(ExecutorDriver driver, String message);
}
