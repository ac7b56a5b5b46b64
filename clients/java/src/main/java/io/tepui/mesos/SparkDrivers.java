package io.tepui.mesos;

import java.util.regex.Pattern;
import org.apache.mesos.Protos.TaskInfo;

/**
 * A workaround for Spark's dispatcher (cluster mode). It runs <code>spark-submit</code> with <code>--driver-cores 1.0</code>, but
 * since Spark 3.0 that option requires an integer. Other frameworks' commands do not match the pattern.
 */
public final class SparkDrivers {
  private static final Pattern CORES = Pattern.compile("(/spark-submit .*--driver-cores \"?[0-9]+)\\.0\\b");

  private SparkDrivers() {}

  /** @return the task itself if its command needs no change */
  public static TaskInfo fixed(TaskInfo task) {
    String line = task.getCommand().getValue();
    String fixed = CORES.matcher(line).replaceFirst("$1");
    if (fixed.equals(line)) return task;
    return task.toBuilder().setCommand(task.getCommand().toBuilder().setValue(fixed)).build();
  }
}
