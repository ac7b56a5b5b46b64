package org.apache.mesos;

import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskStatus;

/** An executor's connection to its agent. Methods may be called from any thread. Sending does not block. */
public interface ExecutorDriver {
  /** Starts the driver without blocking. */
  Status start();

  /** Stops the driver after the queued updates have been sent to the agent. */
  Status stop();

  /** Aborts the driver. No further callbacks are invoked. */
  Status abort();

  /** Waits until the driver is stopped or aborted. */
  Status join();

  /** {@link #start}, then {@link #join}. */
  Status run();

  /** Sends a status update. Delivery is retried across agent restarts. */
  Status sendStatusUpdate(TaskStatus status);

  /** Sends a message to the scheduler. Delivery is best effort. */
  Status sendFrameworkMessage(byte[] data);
}
