import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.*;
import org.apache.mesos.Scheduler;
import org.apache.mesos.SchedulerDriver;

/** Runs one command in the cluster: java RunOnce 127.0.0.1:5050,127.0.0.1:5060 'echo hello' */
public class RunOnce implements Scheduler {
  private static final Set<TaskState> GOES_ON =
      EnumSet.of(TaskState.TASK_STAGING, TaskState.TASK_STARTING, TaskState.TASK_RUNNING);

  private final String command;
  private boolean isLaunched;

  private RunOnce(String command) {
    this.command = command;
  }

  public static void main(String[] words) {
    FrameworkInfo framework = FrameworkInfo.newBuilder().setName("run-once").setUser("").build();
    SchedulerDriver driver = new MesosSchedulerDriver(new RunOnce(words[1]), framework, words[0]);
    System.exit(driver.run() == Status.DRIVER_STOPPED ? 0 : 1);
  }

  @Override
  public void resourceOffers(SchedulerDriver driver, List<Offer> offers) {
    for (Offer offer : offers) {
      if (isLaunched) driver.declineOffer(offer.getId());
      else driver.launchTasks(offer.getId(), Collections.singleton(task(offer.getSlaveId())));
      isLaunched = true;
    }
  }

  private TaskInfo task(SlaveID agent) {
    return TaskInfo.newBuilder().setName("once").setTaskId(TaskID.newBuilder().setValue("once")).setSlaveId(agent)
        .addResources(amount("cpus", 0.1)).addResources(amount("mem", 32))
        .setCommand(CommandInfo.newBuilder().setValue(command)).build();
  }

  private static Resource amount(String name, double value) {
    return Resource.newBuilder().setName(name).setType(Value.Type.SCALAR)
        .setScalar(Value.Scalar.newBuilder().setValue(value)).build();
  }

  @Override
  public void statusUpdate(SchedulerDriver driver, TaskStatus status) {
    System.out.println(status.getState() + " " + status.getMessage());
    if (status.getState() == TaskState.TASK_FINISHED) driver.stop();
    else if (!GOES_ON.contains(status.getState())) driver.abort();
  }

  @Override
  public void error(SchedulerDriver driver, String message) {
    System.err.println(message);
  }
}
