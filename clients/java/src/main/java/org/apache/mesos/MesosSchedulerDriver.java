package org.apache.mesos;

import com.google.protobuf.ByteString;
import io.tepui.mesos.Access;
import io.tepui.mesos.Masters;
import io.tepui.mesos.SchedulerSession;
import io.tepui.mesos.SparkDrivers;
import io.tepui.mesos.FrameworkConfig;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.apache.mesos.Protos.Credential;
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
import org.apache.mesos.scheduler.Protos.Call;
import org.apache.mesos.scheduler.Protos.OfferConstraints;

/**
 * A pure Java scheduler driver that uses the masters' HTTP API.
 *
 * <p>Specify any or all masters as a comma-separated list of <code>host:port</code>. ZooKeeper is not used: for a
 * <code>zk://…</code> URL, the driver contacts the URL's hosts on port 5050, unless <code>TEPUI_MASTER</code> is set.
 *
 * <p>Other settings are environment variables, or system properties with the same name in lower case and with dots.
 * <code>TEPUI_TOKEN</code>, or <code>TEPUI_PRINCIPAL</code> and <code>TEPUI_SECRET</code>, apply if no {@link Credential} is
 * passed. <code>TEPUI_CA</code> enables HTTPS, and <code>TEPUI_CERT</code> and <code>TEPUI_KEY</code> set a client certificate.
 * <code>TEPUI_DISCONNECT_AFTER</code> is the number of seconds without a master before {@link Scheduler#disconnected} is called.
 */
public class MesosSchedulerDriver extends SessionDriver implements SchedulerDriver {
  private final SchedulerSession session;
  private final FrameworkConfig config;
  private final boolean isImplicit;

  /** Creates a driver with implicit acknowledgements. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master) {
    this(scheduler, framework, Collections.<String>emptyList(), master, true, null);
  }

  /** Creates a driver with implicit acknowledgements and a credential. */
  public MesosSchedulerDriver(Scheduler scheduler, FrameworkInfo framework, String master, Credential credential) {
    this(scheduler, framework, Collections.<String>emptyList(), master, true, credential);
  }

  /** See the constructor with all parameters. */
  public MesosSchedulerDriver(
      Scheduler scheduler, FrameworkInfo framework, String master, boolean implicitAcknowledgements) {
    this(scheduler, framework, Collections.<String>emptyList(), master, implicitAcknowledgements, null);
  }

  /** See the constructor with all parameters. */
  public MesosSchedulerDriver(
      Scheduler scheduler, FrameworkInfo framework, String master, boolean implicitAcknowledgements, Credential credential) {
    this(scheduler, framework, Collections.<String>emptyList(), master, implicitAcknowledgements, credential);
  }

  /** See the constructor with all parameters. */
  public MesosSchedulerDriver(
      Scheduler scheduler,
      FrameworkInfo framework,
      Collection<String> suppressedRoles,
      String master,
      boolean implicitAcknowledgements) {
    this(scheduler, framework, suppressedRoles, master, implicitAcknowledgements, null);
  }

  /**
   * @param suppressedRoles the roles for which offers are initially suppressed
   * @param implicitAcknowledgements whether an update is acknowledged when {@link Scheduler#statusUpdate} returns; otherwise the
   *     scheduler must call {@link #acknowledgeStatusUpdate}
   * @param credential null to use the credentials from the environment
   * @throws IllegalArgumentException if a setting or address is invalid
   */
  public MesosSchedulerDriver(
      Scheduler scheduler,
      FrameworkInfo framework,
      Collection<String> suppressedRoles,
      String master,
      boolean implicitAcknowledgements,
      Credential credential) {
    Objects.requireNonNull(scheduler, "scheduler");
    Objects.requireNonNull(framework, "framework");
    Objects.requireNonNull(master, "master");
    Masters masters = Masters.read(master);
    String principal = credential == null ? null : credential.getPrincipal();
    Access access = Access.toMasters(masters, principal, credential == null ? null : credential.getSecret());
    config = new FrameworkConfig(SparkDrivers.labeled(framework, scheduler.getClass().getName()), suppressedRoles);
    isImplicit = implicitAcknowledgements;
    session = new SchedulerSession(this, scheduler, config, masters, access, implicitAcknowledgements);
  }

  @Override
  SchedulerSession session() {
    return session;
  }

  @Override
  public Status stop(boolean failover) {
    return session.stop(failover);
  }

  @Override
  public Status stop() {
    return stop(false);
  }

  @Override
  public Status requestResources(Collection<Request> requests) {
    Call.Request request = Call.Request.newBuilder().addAllRequests(requests).build();
    return session.send(Call.Type.REQUEST, (call) -> call.setRequest(request));
  }

  @Override
  public Status launchTasks(Collection<OfferID> offerIds, Collection<TaskInfo> tasks, Filters filters) {
    Offer.Operation.Launch.Builder launch = Offer.Operation.Launch.newBuilder();
    for (TaskInfo each : tasks) launch.addTaskInfos(SparkDrivers.fixed(withFramework(each)));
    Offer.Operation operation =
        Offer.Operation.newBuilder().setType(Offer.Operation.Type.LAUNCH).setLaunch(launch).build();
    return acceptOffers(offerIds, Collections.singleton(operation), filters);
  }

  /** Fills in the executor's framework id, which schedulers may omit. */
  private TaskInfo withFramework(TaskInfo task) {
    if (!task.hasExecutor() || task.getExecutor().hasFrameworkId()) return task;
    TaskInfo.Builder complete = task.toBuilder();
    complete.getExecutorBuilder().setFrameworkId(config.id());
    return complete.build();
  }

  @Override
  public Status launchTasks(Collection<OfferID> offerIds, Collection<TaskInfo> tasks) {
    return launchTasks(offerIds, tasks, Filters.getDefaultInstance());
  }

  @Override
  public Status launchTasks(OfferID offerId, Collection<TaskInfo> tasks, Filters filters) {
    return launchTasks(Collections.singleton(offerId), tasks, filters);
  }

  @Override
  public Status launchTasks(OfferID offerId, Collection<TaskInfo> tasks) {
    return launchTasks(Collections.singleton(offerId), tasks);
  }

  @Override
  public Status killTask(TaskID taskId) {
    Call.Kill kill = Call.Kill.newBuilder().setTaskId(taskId).build();
    return session.send(Call.Type.KILL, (call) -> call.setKill(kill));
  }

  @Override
  public Status acceptOffers(Collection<OfferID> offerIds, Collection<Offer.Operation> operations, Filters filters) {
    return session.accept(offerIds, operations, filters);
  }

  @Override
  public Status declineOffer(OfferID offerId, Filters filters) {
    return session.decline(offerId, filters);
  }

  @Override
  public Status declineOffer(OfferID offerId) {
    return declineOffer(offerId, Filters.getDefaultInstance());
  }

  @Override
  public Status reviveOffers() {
    return reviveOffers(Collections.<String>emptyList());
  }

  @Override
  public Status reviveOffers(Collection<String> roles) {
    config.revive(roles);
    Call.Revive revive = Call.Revive.newBuilder().addAllRoles(roles).build();
    return session.send(Call.Type.REVIVE, (call) -> call.setRevive(revive));
  }

  @Override
  public Status suppressOffers() {
    return suppressOffers(Collections.<String>emptyList());
  }

  @Override
  public Status suppressOffers(Collection<String> roles) {
    config.suppress(roles);
    Call.Suppress suppress = Call.Suppress.newBuilder().addAllRoles(roles).build();
    return session.send(Call.Type.SUPPRESS, (call) -> call.setSuppress(suppress));
  }

  /** @throws IllegalStateException if implicit acknowledgements are enabled */
  @Override
  public Status acknowledgeStatusUpdate(TaskStatus status) {
    if (isImplicit) throw new IllegalStateException("cannot acknowledge explicitly: implicit acknowledgements are enabled");
    return session.acknowledge(status);
  }

  @Override
  public Status sendFrameworkMessage(ExecutorID executorId, SlaveID slaveId, byte[] data) {
    Call.Message message = Call.Message.newBuilder()
        .setExecutorId(executorId).setSlaveId(slaveId).setData(ByteString.copyFrom(data)).build();
    return session.send(Call.Type.MESSAGE, (call) -> call.setMessage(message));
  }

  @Override
  public Status reconcileTasks(Collection<TaskStatus> statuses) {
    List<Call.Reconcile.Task> tasks = new ArrayList<>();
    for (TaskStatus each : statuses) {
      Call.Reconcile.Task.Builder task = Call.Reconcile.Task.newBuilder().setTaskId(each.getTaskId());
      if (each.hasSlaveId()) task.setSlaveId(each.getSlaveId());
      tasks.add(task.build());
    }
    return session.reconcile(tasks);
  }

  @Override
  public Status updateFramework(FrameworkInfo frameworkInfo, Collection<String> suppressedRoles) {
    return updateFramework(frameworkInfo, suppressedRoles, OfferConstraints.getDefaultInstance());
  }

  @Override
  public Status updateFramework(
      FrameworkInfo frameworkInfo, Collection<String> suppressedRoles, OfferConstraints offerConstraints) {
    config.replace(frameworkInfo, suppressedRoles, offerConstraints);
    return session.update();
  }
}
