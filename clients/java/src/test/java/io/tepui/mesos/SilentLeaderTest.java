package io.tepui.mesos;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Collections;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.SchedulerDriver;
import org.apache.mesos.scheduler.Protos.Call;
import org.junit.After;
import org.junit.Before;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.Timeout;

/** The driver leaves a master that closes no connection when, and only when, another master reports its successor. */
public class SilentLeaderTest {
  /** The driver's own timeouts must not be what makes a test pass. */
  @Rule public final Timeout timeout = Timeout.millis(Limits.SUBSCRIBE_MS);

  private final RecordingScheduler scheduler = new RecordingScheduler();
  private FakeMaster first;
  private FakeMaster second;
  private FakeMaster third;
  private SchedulerDriver driver;

  @Before
  public void start() throws Exception {
    first = new FakeMaster();
    second = new FakeMaster();
    third = new FakeMaster();
    elect(first, 7, first, second, third);
  }

  @After
  public void end() {
    if (driver != null) driver.abort();
    for (FakeMaster each : new FakeMaster[] {first, second, third}) each.close();
  }

  private static void elect(FakeMaster leader, long term, FakeMaster... informed) {
    for (FakeMaster each : informed) each.learn(leader, term, "group");
  }

  private void startDriver(String... masters) {
    FrameworkInfo framework = FrameworkInfo.newBuilder().setUser("").setName("test").build();
    Credential credential = Credential.newBuilder().setPrincipal("kim").setSecret("secret").build();
    driver = new MesosSchedulerDriver(scheduler, framework, String.join(",", masters), credential);
    driver.start();
  }

  private void register() throws Exception {
    startDriver(first.address(), second.address(), third.address());
    assertEquals("registered framework-1", scheduler.next());
  }

  private void assertStaysWithFirst() throws Exception {
    driver.suppressOffers();
    first.next(Call.Type.SUPPRESS);
    assertTrue(scheduler.isAllTaken());
  }

  @Test
  public void movesTheSubscriptionAndACallInFlightToTheSuccessor() throws Exception {
    register();
    first.isSilent = true;
    driver.killTask(TaskID.newBuilder().setValue("a").build());
    first.next(Call.Type.KILL);
    first.isFrozen = true;
    elect(third, 8, third, second);
    assertEquals("reregistered", scheduler.next());
    assertEquals("a", third.next(Call.Type.KILL).getKill().getTaskId().getValue());
  }

  @Test
  public void repeatsATeardownAtTheSuccessor() throws Exception {
    register();
    first.isSilent = true;
    Callbacks.daemons("stop").newThread(driver::stop).start();
    first.next(Call.Type.TEARDOWN);
    elect(second, 8, second, third);
    second.next(Call.Type.TEARDOWN);
  }

  @Test
  public void learnsTheOtherMastersFromTheOnlyConfiguredOne() throws Exception {
    first.members = first.address() + "," + second.address();
    startDriver(first.address());
    scheduler.next();
    first.isFrozen = true;
    elect(second, 8, second);
    assertEquals("reregistered", scheduler.next());
  }

  @Test
  public void leavesASilentMasterThatItTriesFirst() throws Exception {
    third.isFrozen = true;
    startDriver(third.address(), second.address());
    assertEquals("registered framework-1", scheduler.next());
  }

  @Test
  public void leavesASilentLeaderToWhichItWasRedirected() throws Exception {
    first.isFrozen = true;
    startDriver(second.address(), third.address());
    assertEquals("after=7", third.nextLeaderQuery()[0]);
    elect(third, 8, third);
    assertEquals("registered framework-1", scheduler.next());
  }

  @Test
  public void staysWithABusyLeaderThatItKnowsByAnotherName() throws Exception {
    first.isBusy = true;
    startDriver("localhost:" + first.port(), second.address());
    while (!second.nextLeaderQuery()[0].equals("after=7")) {
      // The term is not known yet.
    }
    first.isBusy = false;
    assertEquals("registered framework-1", scheduler.next());
    first.next(Call.Type.SUBSCRIBE);
    driver.suppressOffers();
    assertEquals(Call.Type.SUPPRESS, first.heard.take().getType());
  }

  @Test
  public void ignoresAnotherGroupAndAnOlderMasterOnReusedConnections() throws Exception {
    second.learn(second, 9, "restored");
    third.learn(first, 0, null);
    register();
    for (FakeMaster each : new FakeMaster[] {second, third}) {
      String[] query = each.nextLeaderQuery();
      assertEquals("after=7 " + query[1] + " null", String.join(" ", each.nextLeaderQuery()));
    }
    assertStaysWithFirst();
    assertTrue(first.leaderQueries.isEmpty());
  }

  @Test
  public void asksAMasterAgainAfterItsRestart() throws Exception {
    register();
    second.nextLeaderQuery();
    int port = second.port();
    second.close();
    second = new FakeMaster(port);
    elect(first, 7, second);
    second.nextLeaderQuery();
    assertStaysWithFirst();
    elect(second, 8, second);
    assertEquals("reregistered", scheduler.next());
  }

  @Test
  public void interruptsATlsHandshake() throws Exception {
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      Masters masters = Masters.read("https://127.0.0.1:" + silent.getLocalPort());
      Connection connection = new Connection(masters.addresses.get(0), Access.toMasters(masters, null, null));
      FutureTask<Response> request = new FutureTask<>(() -> connection.get("/", Collections.emptyMap(), 0));
      Callbacks.daemons("request").newThread(request).start();
      try (Socket accepted = silent.accept()) {
        accepted.getInputStream().read();
        connection.close();
        Throwable error = assertThrows(ExecutionException.class, request::get).getCause();
        assertTrue(error.toString(), error instanceof IOException && !error.toString().contains("timed out"));
      }
    }
  }
}
