package io.tepui.mesos;

import java.util.regex.Pattern;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.Protos.Label;
import org.apache.mesos.Protos.TaskInfo;

/** What the driver does only for Spark. */
public final class SparkDrivers {
  private static final Pattern CORES = Pattern.compile("(/spark-submit .*--driver-cores \"?[0-9]+)\\.0\\b");

  private SparkDrivers() {}

  /** Labels the framework of a Spark application, so that the web UI lists it before it has an executor. */
  public static FrameworkInfo labeled(FrameworkInfo framework, String schedulerClass) {
    if (!schedulerClass.startsWith("org.apache.spark.") || !schedulerClass.endsWith("SchedulerBackend")) return framework;
    Label label = Label.newBuilder().setKey("io.tepui.spark-application").build();
    return framework.toBuilder().setLabels(framework.getLabels().toBuilder().addLabels(label)).build();
  }

  /**
   * A workaround for Spark's dispatcher (cluster mode). It runs <code>spark-submit</code> with <code>--driver-cores 1.0</code>, but
   * since Spark 3.0 that option requires an integer. Other frameworks' commands do not match the pattern.
   *
   * @return the task itself if its command needs no change
   */
  public static TaskInfo fixed(TaskInfo task) {
    String line = task.getCommand().getValue();
    String fixed = CORES.matcher(line).replaceFirst("$1");
    if (fixed.equals(line)) return task;
    return task.toBuilder().setCommand(task.getCommand().toBuilder().setValue(fixed)).build();
  }
}
