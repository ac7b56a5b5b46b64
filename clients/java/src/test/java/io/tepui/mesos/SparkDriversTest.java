package io.tepui.mesos;

import static org.junit.Assert.assertEquals;

import org.apache.mesos.Protos.CommandInfo;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskID;
import org.apache.mesos.Protos.TaskInfo;
import org.junit.Test;

/** The workaround for the commands of Spark's dispatcher. */
public class SparkDriversTest {
  private static String fixed(String line) {
    TaskInfo task = TaskInfo.newBuilder().setName("t").setTaskId(TaskID.newBuilder().setValue("t"))
        .setSlaveId(SlaveID.newBuilder().setValue("a")).setCommand(CommandInfo.newBuilder().setValue(line)).build();
    return SparkDrivers.fixed(task).getCommand().getValue();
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
