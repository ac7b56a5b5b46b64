package io.tepui.mesos;

import static org.junit.Assert.assertEquals;

import org.apache.mesos.Protos.CommandInfo;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.junit.Test;

/** The label of Spark applications, and the workaround for the commands of Spark's dispatcher. */
public class SparkDriversTest {
  private static String fixed(String line) {
    TaskInfo task = TaskInfo.newBuilder().setName("t").setTaskId(TaskID.newBuilder().setValue("t"))
        .setSlaveId(SlaveID.newBuilder().setValue("a")).setCommand(CommandInfo.newBuilder().setValue(line)).build();
    return SparkDrivers.fixed(task).getCommand().getValue();
  }

  @Test
  public void labelsOnlyApplications() {
    FrameworkInfo framework = FrameworkInfo.newBuilder().setUser("kim").setName("Pi").build();
    String spark = "org.apache.spark.scheduler.cluster.mesos.";
    FrameworkInfo application = SparkDrivers.labeled(framework, spark + "MesosCoarseGrainedSchedulerBackend");
    assertEquals("io.tepui.spark-application", application.getLabels().getLabels(0).getKey());
    assertEquals(framework, SparkDrivers.labeled(framework, spark + "MesosClusterScheduler"));
    assertEquals(framework, SparkDrivers.labeled(framework, "com.example.SchedulerBackend"));
  }

  @Test
  public void rewritesDriverCoresAsAnInteger() {
    assertEquals(
        "/opt/spark/bin/spark-submit --name pi --driver-cores 2 --driver-memory 1024M pi.py 1.0",
        fixed("/opt/spark/bin/spark-submit --name pi --driver-cores 2.0 --driver-memory 1024M pi.py 1.0"));
  }

  @Test
  public void leavesOtherCommandsUnchanged() {
    for (String line : new String[] {"/spark-submit --driver-cores 1.5", "run --driver-cores 1.0", ""}) {
      assertEquals(line, fixed(line));
    }
  }
}
