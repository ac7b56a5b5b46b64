package org.apache.mesos;

import java.util.Collection;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.Request;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.scheduler.Protos.OfferConstraints;

/**
 * A scheduler's connection to the cluster. Methods may be called from any thread, including from callbacks. Calls to the master
 * return the driver's status immediately and are sent in order; their results arrive through callbacks.
 */
public interface SchedulerDriver {
  /** Starts the driver without blocking. */
  Status start();

  /**
   * Stops the driver after the queued calls have been sent, waiting at most 10 seconds. No further callbacks are invoked.
   *
   * @param failover true to keep the framework and its tasks until another scheduler takes over
   */
  Status stop(boolean failover);

  /** Stops the driver and tears down the framework, which kills its tasks. */
  Status stop();

  /**
   * Aborts the driver without notifying the master. The framework and its tasks remain for the <code>failover_timeout</code>, so
   * another scheduler can take over. A later {@link #stop} removes nothing and returns DRIVER_ABORTED.
   */
  Status abort();

  /**
   * Waits until the driver is stopped or aborted, and returns its status. Returns immediately if it was never started. The
   * driver's threads are daemon threads and do not keep the JVM alive.
   */
  Status join();

  /** {@link #start}, then {@link #join}. */
  Status run();

  /** Accepted and ignored by the master, which allocates by fair share. */
  Status requestResources(Collection<Request> requests);

  /** Launches tasks on offers from one agent. Unused resources are declined; without tasks, the offers are declined entirely. */
  Status launchTasks(Collection<OfferID> offerIds, Collection<TaskInfo> tasks, Filters filters);

  /** Launches tasks with the default filters. */
  Status launchTasks(Collection<OfferID> offerIds, Collection<TaskInfo> tasks);

  /** Launches tasks on a single offer. */
  Status launchTasks(OfferID offerId, Collection<TaskInfo> tasks, Filters filters);

  /** Launches tasks on a single offer with the default filters. */
  Status launchTasks(OfferID offerId, Collection<TaskInfo> tasks);

  /** Requests that a task be killed. A terminal status update confirms it. */
  Status killTask(TaskID taskId);

  /** Accepts offers from one agent and applies the operations in order, for example reserve, create and launch. */
  Status acceptOffers(Collection<OfferID> offerIds, Collection<Offer.Operation> operations, Filters filters);

  /** Declines an offer. @param filters how long its resources are not offered again */
  Status declineOffer(OfferID offerId, Filters filters);

  /** Declines an offer with the default filters. */
  Status declineOffer(OfferID offerId);

  /** Resumes offers and clears the filters for all roles. */
  Status reviveOffers();

  /** Resumes offers and clears the filters for the given roles. */
  Status reviveOffers(Collection<String> roles);

  /** Suppresses offers until {@link #reviveOffers} is called. */
  Status suppressOffers();

  /** Suppresses offers for the given roles. */
  Status suppressOffers(Collection<String> roles);

  /** Acknowledges an update, so that the agent stops retrying it. Requires that implicit acknowledgements are disabled. */
  Status acknowledgeStatusUpdate(TaskStatus status);

  /** Sends a message to an executor. Delivery is best effort. */
  Status sendFrameworkMessage(ExecutorID executorId, SlaveID slaveId, byte[] data);

  /** Requests the current state of these tasks, or of all tasks if the collection is empty. */
  Status reconcileTasks(Collection<TaskStatus> statuses);

  /** Updates the FrameworkInfo and the suppressed roles. */
  Status updateFramework(FrameworkInfo frameworkInfo, Collection<String> suppressedRoles);

  /** Also updates the offer constraints. @param offerConstraints restricts the agents from which offers are made */
  Status updateFramework(FrameworkInfo frameworkInfo, Collection<String> suppressedRoles, OfferConstraints offerConstraints);
}
