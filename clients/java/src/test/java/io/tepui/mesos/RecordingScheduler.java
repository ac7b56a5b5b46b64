package io.tepui.mesos;

import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.MasterInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;

/** A scheduler that records each callback as a line of text. */
class RecordingScheduler implements Scheduler {
  private final BlockingQueue<String> calls = new LinkedBlockingQueue<>();

  /** Waits for the next callback. */
  String next() throws InterruptedException {
    String line = calls.poll(30, TimeUnit.SECONDS);
    if (line == null) throw new AssertionError("timed out waiting for a callback");
    return line;
  }

  boolean isAllTaken() {
    return calls.isEmpty();
  }

  @Override
  public void registered(SchedulerDriver driver, FrameworkID frameworkId, MasterInfo masterInfo) {
    calls.add("registered " + frameworkId.getValue());
  }

  @Override
  public void reregistered(SchedulerDriver driver, MasterInfo masterInfo) {
    calls.add("reregistered");
  }

  @Override
  public void resourceOffers(SchedulerDriver driver, List<Offer> offers) {
    for (Offer each : offers) calls.add("offer " + each.getId().getValue());
  }

  @Override
  public void offerRescinded(SchedulerDriver driver, OfferID offerId) {
    calls.add("rescinded " + offerId.getValue());
  }

  @Override
  public void statusUpdate(SchedulerDriver driver, TaskStatus status) {
    calls.add(status.getTaskId().getValue() + " " + status.getState());
  }

  @Override
  public void frameworkMessage(SchedulerDriver driver, ExecutorID executorId, SlaveID slaveId, byte[] data) {
    calls.add("message of " + data.length);
  }

  @Override
  public void disconnected(SchedulerDriver driver) {
    calls.add("disconnected");
  }

  @Override
  public void slaveLost(SchedulerDriver driver, SlaveID slaveId) {
    calls.add("lost " + slaveId.getValue());
  }

  @Override
  public void executorLost(SchedulerDriver driver, ExecutorID executorId, SlaveID slaveId, int status) {
    calls.add("lost " + executorId.getValue());
  }

  @Override
  public void error(SchedulerDriver driver, String message) {
    calls.add(driver.abort() + " " + message);
  }
}
