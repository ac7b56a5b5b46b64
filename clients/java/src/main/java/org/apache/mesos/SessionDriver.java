package org.apache.mesos;

import io.tepui.mesos.Session;
import org.apache.mesos.Protos.Status;

/** The lifecycle methods shared by the scheduler and executor drivers. */
abstract class SessionDriver {
  abstract Session session();

  public Status start() {
    return session().start();
  }

  public Status abort() {
    return session().lifecycle().abort();
  }

  public Status join() {
    return session().lifecycle().join();
  }

  public Status run() {
    Status status = start();
    return status == Status.DRIVER_RUNNING ? join() : status;
  }
}
