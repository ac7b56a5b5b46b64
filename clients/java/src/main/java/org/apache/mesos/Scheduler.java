package org.apache.mesos;

import java.util.List;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.MasterInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskStatus;

/**
 * The callbacks of a scheduler. The driver invokes them one at a time on a single thread, and never after it is stopped or
 * aborted. An exception aborts the driver. Optional callbacks do nothing by default.
 */
public interface Scheduler {
  /** Called once, before any other callback, when the framework has registered. This includes a failover with an existing id. */
  default void registered(SchedulerDriver driver, FrameworkID frameworkId, MasterInfo masterInfo) {}

  /** Called after resubscribing to the same or a new leader. Earlier offers have been rescinded. */
  default void reregistered(SchedulerDriver driver, MasterInfo masterInfo) {}

  /**
   * Delivers resource offers. The scheduler should accept or decline each one.
   *
   * @param offers one per agent and role
   */
  void resourceOffers(SchedulerDriver driver, List<Offer> offers);

  /** Called when an offer is no longer valid. */
  default void offerRescinded(SchedulerDriver driver, OfferID offerId) {}

  /** Delivers a task status update. The same update may be delivered more than once. */
  void statusUpdate(SchedulerDriver driver, TaskStatus status);

  /** Delivers a message from an executor. */
  default void frameworkMessage(SchedulerDriver driver, ExecutorID executorId, SlaveID slaveId, byte[] data) {}

  /** Called after <code>TEPUI_DISCONNECT_AFTER</code> seconds (default 30) without a master. The driver keeps trying to reconnect. */
  default void disconnected(SchedulerDriver driver) {}

  /** Called when an agent is lost. Its tasks are reported through {@link #statusUpdate}. */
  default void slaveLost(SchedulerDriver driver, SlaveID slaveId) {}

  /** Called when an executor has exited. @param status the wait status, as from waitpid */
  default void executorLost(SchedulerDriver driver, ExecutorID executorId, SlaveID slaveId, int status) {}

  /**
   * Reports a fatal error: the framework was rejected, removed, or failed over to another scheduler. The driver has already been
   * aborted.
   */
  void error(SchedulerDriver driver, String message);
}
