package org.apache.mesos;

import io.tepui.mesos.ExecutorSession;
import java.util.Objects;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskStatus;

/** A pure Java executor driver. It finds the agent through the environment variables that the agent sets. */
public class MesosExecutorDriver extends SessionDriver implements ExecutorDriver {
  private final ExecutorSession session;

  /** @throws IllegalStateException if this process was not started by an agent */
  public MesosExecutorDriver(Executor executor) {
    session = new ExecutorSession(this, Objects.requireNonNull(executor, "executor"), System.getenv());
  }

  @Override
  ExecutorSession session() {
    return session;
  }

  @Override
  public Status stop() {
    return session.stop();
  }

  @Override
  public Status sendStatusUpdate(TaskStatus status) {
    return session.report(status);
  }

  @Override
  public Status sendFrameworkMessage(byte[] data) {
    return session.message(data);
  }
}
