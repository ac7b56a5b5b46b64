package io.tepui.mesos;

import org.apache.mesos.Protos.Status;

/** Tracks a driver's status: not started, running, stopped or aborted. */
public final class Lifecycle {
  private final Runnable onEnd;
  private Status status = Status.DRIVER_NOT_STARTED;
  /** The thread that is delivering the error callback. {@link #join} waits for it, because its caller often exits the process. */
  private Thread errorThread;

  /** @param onEnd called once, on any thread, when the driver is stopped or aborted */
  public Lifecycle(Runnable onEnd) {
    this.onEnd = onEnd;
  }

  public synchronized Status status() {
    return status;
  }

  public synchronized boolean isRunning() {
    return status == Status.DRIVER_RUNNING;
  }

  /** @return whether this call started the driver */
  public synchronized boolean start() {
    if (status != Status.DRIVER_NOT_STARTED) return false;
    status = Status.DRIVER_RUNNING;
    return true;
  }

  /** @return DRIVER_STOPPED if the driver was running, otherwise its previous status */
  public Status stop() {
    Status before = end(Status.DRIVER_STOPPED);
    return before == Status.DRIVER_RUNNING ? Status.DRIVER_STOPPED : before;
  }

  public Status abort() {
    Status before = end(Status.DRIVER_ABORTED);
    return before == Status.DRIVER_RUNNING ? Status.DRIVER_ABORTED : before;
  }

  /** Aborts, then runs the callback. {@link #join} returns only after the callback. */
  void abort(Runnable onError) {
    synchronized (this) {
      errorThread = Thread.currentThread();
    }
    abort();
    try {
      onError.run();
    } finally {
      synchronized (this) {
        errorThread = null;
        notifyAll();
      }
    }
  }

  /** Waits until the driver has ended. Safe to call from the error callback. */
  public synchronized Status join() {
    try {
      while (status == Status.DRIVER_RUNNING || isErrorCallbackRunning()) wait();
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
    return status;
  }

  private boolean isErrorCallbackRunning() {
    return errorThread != null && errorThread != Thread.currentThread();
  }

  private Status end(Status finalStatus) {
    Status before;
    synchronized (this) {
      before = status;
      if (before == Status.DRIVER_RUNNING || before == Status.DRIVER_ABORTED) status = finalStatus;
      notifyAll();
    }
    if (before == Status.DRIVER_RUNNING) onEnd.run();
    return before;
  }
}
