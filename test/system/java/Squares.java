// A libmesos-style framework with a custom executor and no dependency on HTTP or Tepui. Each task squares one number.
// Arguments: the masters, the count of numbers, and the command that runs this program. Prints each result, then "done".
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.mesos.Executor;
import org.apache.mesos.ExecutorDriver;
import org.apache.mesos.MesosExecutorDriver;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.CommandInfo;
import org.apache.mesos.Protos.ExecutorID;
import org.apache.mesos.Protos.ExecutorInfo;
import org.apache.mesos.Protos.Filters;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.MasterInfo;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.OfferID;
import org.apache.mesos.Protos.Resource;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.SlaveInfo;
import org.apache.mesos.Protos.Status;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.apache.mesos.Protos.TaskState;
import org.apache.mesos.Protos.TaskStatus;
import org.apache.mesos.Protos.Value;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;
import org.apache.mesos.protobuf.ByteString;

public class Squares implements Scheduler {
  /** Numbers not yet assigned to a task, or whose task was lost in a failover or with its executor. */
  private final List<Integer> waiting = new ArrayList<>();
  private final Map<String, Integer> running = new HashMap<>();
  private final ExecutorInfo executor;
  private int attempts;
  /** One number is held back until this is set, which leaves time to kill the leader. */
  private boolean hasNewLeader;

  Squares(String command) {
    executor = ExecutorInfo.newBuilder().setExecutorId(ExecutorID.newBuilder().setValue("squarer")).setName("squarer")
        .setCommand(CommandInfo.newBuilder().setValue(command))
        .addResources(scalar("cpus", 0.1)).addResources(scalar("mem", 64)).build();
  }

  public static void main(String[] words) {
    if (words[0].equals("executor")) {
      System.exit(new MesosExecutorDriver(new Squarer()).run() == Status.DRIVER_STOPPED ? 0 : 1);
    }
    Squares squares = new Squares(words[2] + " executor");
    for (int i = 0; i < Integer.parseInt(words[1]); i++) squares.waiting.add(i);
    FrameworkInfo info = FrameworkInfo.newBuilder().setUser("").setName("squares").setFailoverTimeout(60).build();
    System.exit(new MesosSchedulerDriver(squares, info, words[0]).run() == Status.DRIVER_STOPPED ? 0 : 1);
  }

  private static Resource scalar(String name, double amount) {
    return Resource.newBuilder().setName(name).setType(Value.Type.SCALAR)
        .setScalar(Value.Scalar.newBuilder().setValue(amount)).build();
  }

  private TaskInfo task(int number, SlaveID agent) {
    String id = "square-" + number + "-" + ++attempts;
    running.put(id, number);
    return TaskInfo.newBuilder().setName(id).setTaskId(TaskID.newBuilder().setValue(id)).setSlaveId(agent)
        .addResources(scalar("cpus", 0.5)).addResources(scalar("mem", 32))
        .setExecutor(executor).setData(ByteString.copyFromUtf8("" + number)).build();
  }

  @Override
  public void resourceOffers(SchedulerDriver driver, List<Offer> offers) {
    for (Offer offer : offers) {
      double cpus = 0;
      for (Resource each : offer.getResourcesList()) if (each.getName().equals("cpus")) cpus += each.getScalar().getValue();
      List<TaskInfo> tasks = new ArrayList<>();
      int kept = hasNewLeader ? 0 : 1;
      for (cpus -= 0.1; cpus >= 0.5 && waiting.size() > kept; cpus -= 0.5) {
        tasks.add(task(waiting.remove(0), offer.getSlaveId()));
      }
      driver.launchTasks(offer.getId(), tasks, Filters.newBuilder().setRefuseSeconds(0.1).build());
    }
  }

  @Override
  public void statusUpdate(SchedulerDriver driver, TaskStatus status) {
    TaskState state = status.getState();
    if (state == TaskState.TASK_RUNNING || state == TaskState.TASK_STARTING || state == TaskState.TASK_STAGING) return;
    Integer number = running.remove(status.getTaskId().getValue());
    if (number == null) return;
    if (state != TaskState.TASK_FINISHED) {
      waiting.add(number);
      return;
    }
    System.out.println(number + " squared is " + status.getData().toStringUtf8());
    if (!waiting.isEmpty() || !running.isEmpty()) return;
    System.out.println("done");
    driver.stop();
  }

  @Override
  public void registered(SchedulerDriver driver, FrameworkID id, MasterInfo master) {
    System.out.println("registered");
  }

  @Override
  public void reregistered(SchedulerDriver driver, MasterInfo master) {
    System.out.println("reregistered");
    hasNewLeader = true;
  }

  @Override
  public void disconnected(SchedulerDriver driver) {
    System.out.println("disconnected");
  }

  @Override
  public void error(SchedulerDriver driver, String message) {
    System.out.println("error " + message);
  }

  @Override
  public void offerRescinded(SchedulerDriver driver, OfferID id) {}

  @Override
  public void frameworkMessage(SchedulerDriver driver, ExecutorID executor, SlaveID agent, byte[] data) {}

  @Override
  public void slaveLost(SchedulerDriver driver, SlaveID agent) {}

  @Override
  public void executorLost(SchedulerDriver driver, ExecutorID executor, SlaveID agent, int status) {}
}

/** Squares the number in a task's data and returns the result in the status update's data. */
class Squarer implements Executor {
  @Override
  public void launchTask(ExecutorDriver driver, TaskInfo task) {
    report(driver, task, TaskState.TASK_RUNNING, "");
    new Thread(() -> {
      try {
        Thread.sleep(300);
      } catch (InterruptedException ended) {
        return;
      }
      int number = Integer.parseInt(task.getData().toStringUtf8());
      report(driver, task, TaskState.TASK_FINISHED, "" + number * number);
    }).start();
  }

  private static void report(ExecutorDriver driver, TaskInfo task, TaskState state, String data) {
    driver.sendStatusUpdate(TaskStatus.newBuilder()
        .setTaskId(task.getTaskId()).setState(state).setData(ByteString.copyFromUtf8(data)).build());
  }

  @Override
  public void registered(ExecutorDriver driver, ExecutorInfo executor, FrameworkInfo framework, SlaveInfo agent) {}

  @Override
  public void reregistered(ExecutorDriver driver, SlaveInfo agent) {}

  @Override
  public void disconnected(ExecutorDriver driver) {}

  @Override
  public void killTask(ExecutorDriver driver, TaskID task) {}

  @Override
  public void frameworkMessage(ExecutorDriver driver, byte[] data) {}

  @Override
  public void shutdown(ExecutorDriver driver) {}

  @Override
  public void error(ExecutorDriver driver, String message) {}
}
