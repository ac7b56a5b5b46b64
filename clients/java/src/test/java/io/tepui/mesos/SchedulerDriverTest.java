package io.tepui.mesos;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertTrue;

import com.google.protobuf.ByteString;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.Collections;
import java.util.concurrent.CountDownLatch;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.Address;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.Protos.URL;
import org.apache.mesos.SchedulerDriver;
import org.apache.mesos.scheduler.Protos.Call;
import org.apache.mesos.scheduler.Protos.Event;
import org.junit.After;
import org.junit.Before;
import org.junit.Test;

/** Tests the scheduler driver against fake masters, including failovers. */
public class SchedulerDriverTest {
  private static final FrameworkInfo FRAMEWORK = FrameworkInfo.newBuilder().setUser("").setName("test").build();
  private static final SlaveID AGENT = SlaveID.newBuilder().setValue("agent").build();

  private final RecordingScheduler scheduler = new RecordingScheduler();
  private FakeMaster master;
  private SchedulerDriver driver;

  @Before
  public void start() throws Exception {
    master = new FakeMaster();
  }

  @After
  public void end() {
    if (driver != null) driver.abort();
    master.close();
    System.clearProperty("tepui.disconnect.after");
  }

  private void register(String masters) throws Exception {
    driver = new MesosSchedulerDriver(scheduler, FRAMEWORK, masters);
    assertEquals(Status.DRIVER_RUNNING, driver.start());
    assertEquals("registered framework-1", scheduler.next());
  }

  /** Restarts the master on the same port, which drops the stream. */
  private void replaceMaster() throws Exception {
    int port = master.port();
    master.close();
    master = new FakeMaster(port);
  }

  private static OfferID offerId(String id) {
    return OfferID.newBuilder().setValue(id).build();
  }

  /** Builds an offer whose agent URL points to the fake master. */
  private Event offer(String id) {
    Address at = Address.newBuilder().setIp("127.0.0.1").setPort(master.port()).build();
    Offer offer = Offer.newBuilder().setId(offerId(id)).setSlaveId(AGENT).setHostname("here")
        .setUrl(URL.newBuilder().setScheme("http").setAddress(at))
        .setFrameworkId(FrameworkID.newBuilder().setValue("framework-1")).build();
    return Event.newBuilder().setType(Event.Type.OFFERS).setOffers(Event.Offers.newBuilder().addOffers(offer)).build();
  }

  private static Event report(String task, TaskState state, TaskStatus.Reason reason, String uuid) {
    TaskStatus status = TaskStatus.newBuilder().setTaskId(TaskID.newBuilder().setValue(task)).setState(state)
        .setReason(reason).setSlaveId(AGENT).setUuid(ByteString.copyFromUtf8(uuid)).build();
    return Event.newBuilder().setType(Event.Type.UPDATE).setUpdate(Event.Update.newBuilder().setStatus(status)).build();
  }

  private void launch(String offer, String task) {
    TaskInfo info = TaskInfo.newBuilder().setName(task).setTaskId(TaskID.newBuilder().setValue(task)).setSlaveId(AGENT).build();
    driver.launchTasks(offerId(offer), Collections.singleton(info));
  }

  @Test
  public void followsARedirectToTheLeader() throws Exception {
    try (FakeMaster follower = new FakeMaster()) {
      follower.leader = master.address();
      register(follower.address());
      Call subscribe = master.next(Call.Type.SUBSCRIBE);
      assertEquals(System.getProperty("user.name"), subscribe.getSubscribe().getFrameworkInfo().getUser());
    }
  }

  @Test
  public void acknowledgesUpdatesImplicitly() throws Exception {
    register(master.address());
    master.send(report("a", TaskState.TASK_RUNNING, TaskStatus.Reason.REASON_EXECUTOR_TERMINATED, "one"));
    assertEquals("a TASK_RUNNING", scheduler.next());
    assertEquals("one", master.next(Call.Type.ACKNOWLEDGE).getAcknowledge().getUuid().toStringUtf8());
  }

  @Test
  public void reportsOnlyChangesAfterAFailover() throws Exception {
    register(master.address());
    master.send(offer("first"));
    master.send(offer("second"));
    assertEquals("offer first", scheduler.next());
    assertEquals("offer second", scheduler.next());
    launch("first", "same");
    launch("first", "other");
    master.next(Call.Type.ACCEPT);
    master.next(Call.Type.ACCEPT);

    replaceMaster();
    assertEquals("rescinded second", scheduler.next());
    assertEquals("reregistered", scheduler.next());
    assertEquals("framework-1", master.next(Call.Type.SUBSCRIBE).getFrameworkId().getValue());
    assertEquals(2, master.next(Call.Type.RECONCILE).getReconcile().getTasksCount());
    master.send(report("same", TaskState.TASK_STAGING, TaskStatus.Reason.REASON_RECONCILIATION, ""));
    master.send(report("other", TaskState.TASK_LOST, TaskStatus.Reason.REASON_RECONCILIATION, ""));
    assertEquals("other TASK_LOST", scheduler.next());
  }

  @Test
  public void queuesCallsUntilTheNextLeader() throws Exception {
    register(master.address());
    int port = master.port();
    master.close();
    driver.killTask(TaskID.newBuilder().setValue("a").build());
    driver.suppressOffers();
    master = new FakeMaster(port);
    assertEquals("reregistered", scheduler.next());
    assertEquals("a", master.next(Call.Type.KILL).getKill().getTaskId().getValue());
    master.next(Call.Type.SUPPRESS);
  }

  @Test
  public void retriesAPendingCallWhenTheStreamBreaks() throws Exception {
    register(master.address());
    master.isSilent = true;
    driver.killTask(TaskID.newBuilder().setValue("a").build());
    master.next(Call.Type.KILL);
    master.isSilent = false;
    master.hangUp();
    assertEquals("reregistered", scheduler.next());
    assertEquals("a", master.next(Call.Type.KILL).getKill().getTaskId().getValue());
  }

  @Test
  public void reportsDisconnectionAfterTheTimeout() throws Exception {
    System.setProperty("tepui.disconnect.after", "0");
    register(master.address());
    int port = master.port();
    master.close();
    assertEquals("disconnected", scheduler.next());
    launch("gone", "a");
    assertEquals("a TASK_LOST", scheduler.next());
    master = new FakeMaster(port);
    assertEquals("reregistered", scheduler.next());
  }

  @Test
  public void printsTheReasonAndStderrOfAFailedTask() throws Exception {
    ByteArrayOutputStream said = new ByteArrayOutputStream();
    PrintStream before = System.err;
    System.setErr(new PrintStream(said, true));
    try {
      register(master.address());
      master.send(offer("first"));
      master.send(report("a", TaskState.TASK_FAILED, TaskStatus.Reason.REASON_COMMAND_EXECUTOR_FAILED, "one"));
      String end = "path=/frameworks/framework-1/executors/a/runs/latest/stderr";
      for (int i = 0; i < 300 && !said.toString().contains(end); i++) Thread.sleep(100);
      assertTrue(said.toString(), said.toString().contains("task a ended as TASK_FAILED"));
      assertTrue(said.toString(), said.toString().contains(end));
    } finally {
      System.setErr(before);
    }
  }

  @Test
  public void removesTheFrameworkWhenItStops() throws Exception {
    register(master.address());
    assertEquals(Status.DRIVER_STOPPED, driver.stop());
    master.next(Call.Type.TEARDOWN);
    assertEquals(Status.DRIVER_STOPPED, driver.join());
    assertTrue(scheduler.isAllTaken());
  }

  @Test
  public void abortsWhenTheSubscriptionIsRejected() throws Exception {
    String error = errorAfterRejection(401);
    assertTrue(error, error.startsWith("DRIVER_ABORTED") && error.contains("not like that") && error.contains("TEPUI_TOKEN"));
  }

  @Test
  public void reportsAnAddressThatIsNotAMaster() throws Exception {
    String error = errorAfterRejection(404);
    assertTrue(error, error.contains(master.address()) && error.contains("address of a master"));
  }

  private String errorAfterRejection(int status) throws Exception {
    master.refusal = status;
    driver = new MesosSchedulerDriver(scheduler, FRAMEWORK, master.address());
    driver.start();
    return scheduler.next();
  }

  @Test
  public void doesNotResubscribeAfterAFrameworkFailover() throws Exception {
    CountDownLatch isFree = new CountDownLatch(1);
    RecordingScheduler busy = new RecordingScheduler() {
      @Override
      public void resourceOffers(SchedulerDriver self, java.util.List<Offer> offers) {
        super.resourceOffers(self, offers);
        try {
          isFree.await();
        } catch (InterruptedException ended) {
          throw new IllegalStateException(ended);
        }
      }

      @Override
      public void error(SchedulerDriver self, String message) {
        super.error(self, message + ", " + self.join());
      }
    };
    driver = new MesosSchedulerDriver(busy, FRAMEWORK, master.address());
    driver.start();
    busy.next();
    master.next(Call.Type.SUBSCRIBE);
    master.send(offer("first"));
    assertEquals("offer first", busy.next());
    master.send(Event.newBuilder().setType(Event.Type.ERROR)
        .setError(Event.Error.newBuilder().setMessage("Framework failed over")).build());
    master.hangUp();
    // Wait until the driver either resubscribes or stops reading.
    while (master.heard.isEmpty() && isReading()) Thread.sleep(10);
    isFree.countDown();
    assertEquals("DRIVER_ABORTED Framework failed over, DRIVER_ABORTED", busy.next());
    assertTrue(master.heard.toString(), master.heard.isEmpty());
  }

  private static boolean isReading() {
    return Thread.getAllStackTraces().keySet().stream().anyMatch((thread) -> thread.getName().equals("tepui-events"));
  }

  @Test
  public void sendsTheCredential() throws Exception {
    Credential credential = Credential.newBuilder().setPrincipal("kim").setSecret("secret").build();
    driver = new MesosSchedulerDriver(scheduler, FRAMEWORK, master.address(), credential);
    driver.start();
    scheduler.next();
    assertEquals("Basic a2ltOnNlY3JldA==", master.authorization);
  }

  @Test
  public void abortsWhenACallbackThrows() throws Exception {
    RecordingScheduler failing = new RecordingScheduler() {
      @Override
      public void resourceOffers(SchedulerDriver self, java.util.List<Offer> offers) {
        throw new IllegalStateException("thrown by the test");
      }
    };
    driver = new MesosSchedulerDriver(failing, FRAMEWORK, master.address());
    driver.start();
    failing.next();
    master.send(offer("first"));
    assertEquals(Status.DRIVER_ABORTED, driver.join());
    assertEquals(Status.DRIVER_ABORTED, driver.stop());
    assertEquals(Status.DRIVER_STOPPED, driver.join());
  }
}
