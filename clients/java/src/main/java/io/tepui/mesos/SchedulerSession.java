package io.tepui.mesos;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.MasterInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;
import org.apache.mesos.scheduler.Protos.Call;
import org.apache.mesos.scheduler.Protos.Event;

/**
 * A scheduler's session with the leading master. A failover normally takes less than a second, so the scheduler sees only its
 * effects: rescinded offers, changed task states, and the new leader. A disconnection is reported only after a delay, because some
 * frameworks exit on it.
 */
public final class SchedulerSession extends Session {
  private static final String PATH = "/api/v1/scheduler";

  private final SchedulerDriver driver;
  private final Scheduler scheduler;
  private final FrameworkConfig config;
  private final boolean acknowledges;
  private final Acknowledgements acknowledgements;
  private final KnownTasks tasks = new KnownTasks();
  private final TaskErrors errors;
  private final FailedTasks failures;
  private final long timeoutMs = 1000 * Settings.seconds("TEPUI_DISCONNECT_AFTER", Limits.DISCONNECT_AFTER_SECONDS);
  /** The scheduler's outstanding offers. */
  private final Set<OfferID> offers = new HashSet<>();
  // Accessed only by the event reader thread.
  private boolean isRegistered;
  private boolean isConnected;
  private long lostSinceMs;
  private volatile Subscription.Stream current;
  private volatile boolean isStopping;

  /** @param acknowledges whether to acknowledge each update after the scheduler has processed it */
  public SchedulerSession(
      SchedulerDriver driver, Scheduler scheduler, FrameworkConfig config, Masters masters, Access access, boolean acknowledges) {
    super("tepui-scheduler", masters.addresses, access, PATH, Limits.HEARTBEATS_MISSED * Limits.HEARTBEAT_MS);
    this.driver = driver;
    this.scheduler = scheduler;
    this.config = config;
    this.acknowledges = acknowledges;
    errors = new TaskErrors(access, config);
    failures = new FailedTasks(errors);
    acknowledgements = new Acknowledgements(access, PATH);
  }

  /** @param failover whether the framework and its tasks remain for another scheduler */
  public Status stop(boolean failover) {
    if (lifecycle.isRunning()) {
      isStopping = true;
      callbacks.mute();
      if (!failover && config.id().hasValue()) {
        acknowledgements.expectRemoval();
        send(Call.Type.TEARDOWN, (call) -> call);
      }
      calls.finish(Limits.FLUSH_TIMEOUT_MS);
    }
    return lifecycle.stop();
  }

  @Override
  void end() {
    super.end();
    acknowledgements.end();
  }

  // Calls from the scheduler.

  /** Does not block. @param fill completes the call when it is sent; type and framework id are already set */
  public Status send(Call.Type type, Function<Call.Builder, Call.Builder> fill) {
    return send(type, fill, (reason) -> Notices.print(type + " failed: " + reason));
  }

  private Status send(Call.Type type, Function<Call.Builder, Call.Builder> fill, Calls.Outcome outcome) {
    boolean isRepeatable = type != Call.Type.ACCEPT && type != Call.Type.DECLINE && type != Call.Type.MESSAGE;
    return send(() -> encoded(type, fill), isRepeatable, outcome);
  }

  private byte[] encoded(Call.Type type, Function<Call.Builder, Call.Builder> fill) {
    return fill.apply(Call.newBuilder().setType(type).setFrameworkId(config.id())).build().toByteArray();
  }

  public Status accept(Collection<OfferID> ids, Collection<Offer.Operation> operations, Filters filters) {
    forget(ids);
    List<TaskInfo> launched = launched(operations);
    for (TaskInfo each : launched) tasks.launched(each);
    Call.Accept accept =
        Call.Accept.newBuilder().addAllOfferIds(ids).addAllOperations(operations).setFilters(filters).build();
    return send(Call.Type.ACCEPT, (call) -> call.setAccept(accept), (reason) -> failed(launched, reason));
  }

  public Status decline(OfferID id, Filters filters) {
    forget(Collections.singleton(id));
    Call.Decline decline = Call.Decline.newBuilder().addOfferIds(id).setFilters(filters).build();
    return send(Call.Type.DECLINE, (call) -> call.setDecline(decline));
  }

  /** Reconciliation requested by the scheduler. @param about empty for all tasks */
  public Status reconcile(Collection<Call.Reconcile.Task> taskList) {
    tasks.onSchedulerReconcile();
    return sendReconcile(taskList);
  }

  private Status sendReconcile(Collection<Call.Reconcile.Task> taskList) {
    Call.Reconcile reconcile = Call.Reconcile.newBuilder().addAllTasks(taskList).build();
    return send(Call.Type.RECONCILE, (call) -> call.setReconcile(reconcile));
  }

  /** Sends UPDATE_FRAMEWORK with the values that are current at the time of sending. */
  public Status update() {
    return send(Call.Type.UPDATE_FRAMEWORK, (call) -> call.setUpdateFramework(config.update()));
  }

  /** Does not block. If the acknowledgement is lost, the agent retries the update. */
  public Status acknowledge(TaskStatus status) {
    Subscription.Stream stream = current;
    if (!lifecycle.isRunning() || stream == null || status.getUuid().isEmpty()) return lifecycle.status();
    Call.Acknowledge acknowledge = Call.Acknowledge.newBuilder()
        .setSlaveId(status.getSlaveId()).setTaskId(status.getTaskId()).setUuid(status.getUuid()).build();
    byte[] call = encoded(Call.Type.ACKNOWLEDGE, (builder) -> builder.setAcknowledge(acknowledge));
    acknowledgements.send(call, stream);
    return lifecycle.status();
  }

  /** @return whether any of the offers was outstanding */
  private boolean forget(Collection<OfferID> ids) {
    synchronized (offers) {
      return offers.removeAll(ids);
    }
  }

  private static List<TaskInfo> launched(Collection<Offer.Operation> operations) {
    List<TaskInfo> launched = new ArrayList<>();
    for (Offer.Operation each : operations) {
      launched.addAll(each.getLaunch().getTaskInfosList());
      launched.addAll(each.getLaunchGroup().getTaskGroup().getTasksList());
    }
    return launched;
  }

  /** Reports the tasks of a failed launch as lost or dropped. Otherwise the scheduler would wait for them forever. */
  private void failed(List<TaskInfo> launched, String reason) {
    TaskState state = config.isPartitionAware() ? TaskState.TASK_DROPPED : TaskState.TASK_LOST;
    for (TaskInfo each : launched) {
      TaskStatus status = TaskStatus.newBuilder().setTaskId(each.getTaskId()).setSlaveId(each.getSlaveId())
          .setState(state).setMessage("the launch failed: " + reason)
          .setSource(TaskStatus.Source.SOURCE_MASTER).setReason(TaskStatus.Reason.REASON_MASTER_DISCONNECTED)
          .setTimestamp(System.currentTimeMillis() / 1000.0).build();
      callbacks.add(() -> {
        tasks.take(status);
        deliverStatus(status);
      });
    }
  }

  // Events from the master.

  @Override
  public boolean followsLeader() {
    return true;
  }

  @Override
  public byte[] subscribe() {
    return config.subscribe().toByteArray();
  }

  @Override
  public void take(byte[] bytes, Subscription.Stream stream) throws IOException {
    Event event = Event.parseFrom(bytes);
    switch (event.getType()) {
      case SUBSCRIBED:
        subscribed(event.getSubscribed(), stream);
        break;
      case ERROR:
        rejection(event.getError().getMessage());
        break;
      case HEARTBEAT:
        break;
      default:
        callbacks.addFromStream(() -> dispatch(event, stream));
    }
  }

  private void subscribed(Event.Subscribed subscribed, Subscription.Stream stream) throws IOException {
    if (subscribed.hasHeartbeatIntervalSeconds()) {
      stream.setReadTimeout((int) (subscribed.getHeartbeatIntervalSeconds() * 1000) * Limits.HEARTBEATS_MISSED);
    }
    config.setId(subscribed.getFrameworkId());
    current = stream;
    calls.open(stream);
    MasterInfo master = subscribed.getMasterInfo();
    if (isRegistered) {
      List<Call.Reconcile.Task> tasksToReconcile = tasks.tasksToReconcile();
      for (int i = 0; i < tasksToReconcile.size(); i += Limits.TASKS_PER_RECONCILE) {
        sendReconcile(tasksToReconcile.subList(i, Math.min(i + Limits.TASKS_PER_RECONCILE, tasksToReconcile.size())));
      }
      callbacks.add(() -> scheduler.reregistered(driver, master));
    } else {
      callbacks.add(() -> scheduler.registered(driver, subscribed.getFrameworkId(), master));
    }
    isRegistered = true;
    isConnected = true;
  }

  private void dispatch(Event event, Subscription.Stream stream) {
    switch (event.getType()) {
      case OFFERS:
        // Offers from an earlier subscription are no longer valid.
        if (stream == current) offered(event.getOffers().getOffersList());
        break;
      case RESCIND: {
        OfferID gone = event.getRescind().getOfferId();
        if (forget(Collections.singleton(gone))) scheduler.offerRescinded(driver, gone);
        break;
      }
      case UPDATE:
        updated(event.getUpdate().getStatus());
        break;
      case MESSAGE: {
        Event.Message message = event.getMessage();
        scheduler.frameworkMessage(driver, message.getExecutorId(), message.getSlaveId(), message.getData().toByteArray());
        break;
      }
      case FAILURE: {
        Event.Failure failure = event.getFailure();
        if (failure.hasExecutorId()) {
          scheduler.executorLost(driver, failure.getExecutorId(), failure.getSlaveId(), failure.getStatus());
        } else {
          scheduler.slaveLost(driver, failure.getSlaveId());
        }
        break;
      }
      default:
        // This interface has no callbacks for inverse offers or operation status updates.
    }
  }

  private void offered(List<Offer> offered) {
    synchronized (offers) {
      for (Offer each : offered) offers.add(each.getId());
    }
    for (Offer each : offered) errors.remember(each);
    scheduler.resourceOffers(driver, offered);
  }

  private void updated(TaskStatus status) {
    if (tasks.take(status)) deliverStatus(status);
    if (acknowledges) acknowledge(status);
  }

  private void deliverStatus(TaskStatus status) {
    failures.take(status, Clock.nowMs());
    scheduler.statusUpdate(driver, status);
  }

  @Override
  public void broken(Subscription.Stream stream) {
    current = null;
    calls.interrupt();
    // During a teardown the stream closes before the response arrives, so keep the call connections open.
    if (!isStopping) stream.closeCalls();
    if (!isConnected) return;
    isConnected = false;
    lostSinceMs = Clock.nowMs();
    callbacks.add(this::rescindAll);
  }

  private void rescindAll() {
    List<OfferID> gone;
    synchronized (offers) {
      gone = new ArrayList<>(offers);
      offers.clear();
    }
    for (OfferID each : gone) scheduler.offerRescinded(driver, each);
  }

  @Override
  public void searching() {
    if (lostSinceMs == 0 || isConnected || Clock.nowMs() - lostSinceMs < timeoutMs) return;
    lostSinceMs = 0;
    callbacks.add(() -> scheduler.disconnected(driver));
    calls.giveUp("not connected to a master");
  }

  @Override
  public void rejection(String reason) {
    // Another scheduler may have taken over the framework. Resubscribing would take it back.
    subscription.end();
    if (isStopping) {
      // The master removed the framework, as requested.
      calls.end();
      return;
    }
    callbacks.addLast(() -> lifecycle.abort(() -> scheduler.error(driver, reason)));
  }
}
