package io.tepui.mesos;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.UUID;
import org.apache.mesos.Executor;
import org.apache.mesos.ExecutorDriver;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.executor.Protos.Call;
import org.apache.mesos.executor.Protos.Event;

/** An executor's session with its agent. It survives agent restarts and resends unacknowledged updates after each. */
public final class ExecutorSession extends Session {
  private final ExecutorDriver driver;
  private final Executor executor;
  private final FrameworkID frameworkId;
  private final ExecutorID executorId;
  private final SlaveID agentId;
  /** Tasks without any acknowledged update. */
  private final Map<TaskID, TaskInfo> tasks = new LinkedHashMap<>();
  private final Map<ByteString, Call.Update> unacknowledgedUpdates = new LinkedHashMap<>();
  // Accessed only by the event reader thread.
  private boolean isRegistered;
  private long lostSinceMs;

  /** @throws IllegalStateException if the environment variables set by the agent are missing */
  public ExecutorSession(ExecutorDriver driver, Executor executor, Map<String, String> environment) {
    super("tepui-executor", Collections.singletonList(agentOf(environment)),
        Access.toAgent(environment.get("MESOS_EXECUTOR_AUTHENTICATION_TOKEN")), "/api/v1/executor", 0);
    this.driver = driver;
    this.executor = executor;
    frameworkId = FrameworkID.newBuilder().setValue(variable(environment, "MESOS_FRAMEWORK_ID")).build();
    executorId = ExecutorID.newBuilder().setValue(variable(environment, "MESOS_EXECUTOR_ID")).build();
    agentId = SlaveID.newBuilder().setValue(variable(environment, "MESOS_SLAVE_ID")).build();
  }

  private static Address agentOf(Map<String, String> environment) {
    return Address.read(variable(environment, "MESOS_AGENT_ENDPOINT"), 5051);
  }

  private static String variable(Map<String, String> environment, String name) {
    String value = environment.get(name);
    if (value == null) throw new IllegalStateException(name + " is not set: an executor must be started by an agent");
    return value;
  }

  public Status stop() {
    if (lifecycle.isRunning()) {
      callbacks.mute();
      calls.finish(Limits.FLUSH_TIMEOUT_MS);
    }
    return lifecycle.stop();
  }

  // Calls from the executor.

  public Status report(TaskStatus status) {
    ByteString id = newId();
    TaskStatus complete = status.toBuilder().setUuid(id).setSource(TaskStatus.Source.SOURCE_EXECUTOR)
        .setExecutorId(executorId).setSlaveId(agentId).setTimestamp(System.currentTimeMillis() / 1000.0).build();
    Call.Update report = Call.Update.newBuilder().setStatus(complete).build();
    synchronized (this) {
      unacknowledgedUpdates.put(id, report);
    }
    return send(call(Call.Type.UPDATE).setUpdate(report), true);
  }

  private static ByteString newId() {
    UUID id = UUID.randomUUID();
    byte[] bytes = new byte[16];
    ByteBuffer.wrap(bytes).putLong(id.getMostSignificantBits()).putLong(id.getLeastSignificantBits());
    return ByteString.copyFrom(bytes);
  }

  public Status message(byte[] data) {
    return send(call(Call.Type.MESSAGE).setMessage(Call.Message.newBuilder().setData(ByteString.copyFrom(data))), false);
  }

  private Call.Builder call(Call.Type type) {
    return Call.newBuilder().setType(type).setExecutorId(executorId).setFrameworkId(frameworkId);
  }

  private Status send(Call.Builder builder, boolean isRepeatable) {
    Call call = builder.build();
    return send(call::toByteArray, isRepeatable, (reason) -> Notices.print(call.getType() + " failed: " + reason));
  }

  // Events from the agent.

  @Override
  public boolean followsLeader() {
    return false;
  }

  @Override
  public synchronized byte[] subscribe() {
    Call.Subscribe known = Call.Subscribe.newBuilder()
        .addAllUnacknowledgedTasks(tasks.values()).addAllUnacknowledgedUpdates(unacknowledgedUpdates.values()).build();
    return call(Call.Type.SUBSCRIBE).setSubscribe(known).build().toByteArray();
  }

  @Override
  public void take(byte[] bytes, Subscription.Stream stream) throws IOException {
    Event event = Event.parseFrom(bytes);
    switch (event.getType()) {
      case SUBSCRIBED:
        subscribed(event.getSubscribed(), stream);
        break;
      case LAUNCH:
        launch(event.getLaunch().getTask());
        break;
      case ACKNOWLEDGED:
        acknowledged(event.getAcknowledged());
        break;
      case KILL:
        callbacks.addFromStream(() -> executor.killTask(driver, event.getKill().getTaskId()));
        break;
      case MESSAGE:
        callbacks.addFromStream(() -> executor.frameworkMessage(driver, event.getMessage().getData().toByteArray()));
        break;
      case SHUTDOWN:
        shutdown();
        break;
      case ERROR:
        subscription.end();
        callbacks.addLast(() -> lifecycle.abort(() -> executor.error(driver, event.getError().getMessage())));
        break;
      default:
        // HEARTBEAT needs no action, and task groups require an executor that uses the HTTP API directly.
    }
  }

  private void subscribed(Event.Subscribed subscribed, Subscription.Stream stream) {
    calls.open(stream);
    if (isRegistered) callbacks.add(() -> executor.reregistered(driver, subscribed.getSlaveInfo()));
    else {
      callbacks.add(() -> executor.registered(
          driver, subscribed.getExecutorInfo(), subscribed.getFrameworkInfo(), subscribed.getSlaveInfo()));
    }
    isRegistered = true;
    lostSinceMs = 0;
  }

  private void launch(TaskInfo task) {
    synchronized (this) {
      tasks.put(task.getTaskId(), task);
    }
    callbacks.addFromStream(() -> executor.launchTask(driver, task));
  }

  private synchronized void acknowledged(Event.Acknowledged acknowledged) {
    tasks.remove(acknowledged.getTaskId());
    unacknowledgedUpdates.remove(acknowledged.getUuid());
  }

  private void shutdown() {
    callbacks.add(() -> {
      executor.shutdown(driver);
      stop();
    });
  }

  @Override
  public void broken(Subscription.Stream stream) {
    calls.interrupt();
    lostSinceMs = Clock.nowMs();
    callbacks.add(() -> executor.disconnected(driver));
  }

  /** Shuts the executor down if the agent stays unreachable for too long. */
  @Override
  public void searching() {
    if (lostSinceMs == 0 || Clock.nowMs() - lostSinceMs < Limits.AGENT_UNREACHABLE_MS) return;
    lostSinceMs = 0;
    shutdown();
  }

  /** The agent does not know this executor, so its tasks are lost. */
  @Override
  public void rejection(String reason) {
    Notices.print("the agent rejected this executor: " + reason);
    shutdown();
  }
}
