package io.tepui.mesos;

import java.io.IOException;
import java.io.UnsupportedEncodingException;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.apache.mesos.Protos.Offer;
import org.apache.mesos.Protos.SlaveID;
import org.apache.mesos.Protos.TaskStatus;

/** Fetches the end of a task's stderr from its agent. */
final class TaskErrors {
  /** Matches Java stack frames. They are omitted so that the exception messages remain visible. */
  private static final Pattern STACK_FRAME = Pattern.compile("\\s+(at |\\.\\.\\. \\d+ more)");

  private final Access access;
  private final FrameworkConfig config;
  /** Agent addresses, taken from offers. */
  private final Map<SlaveID, Address> agents = new ConcurrentHashMap<>();

  TaskErrors(Access access, FrameworkConfig config) {
    this.access = access;
    this.config = config;
  }

  void remember(Offer offer) {
    if (!offer.hasUrl()) return;
    String host = offer.getUrl().getAddress().getIp();
    agents.put(offer.getSlaveId(), new Address(host.isEmpty() ? offer.getHostname() : host, offer.getUrl().getAddress().getPort()));
  }

  /** Prints the lines asynchronously. Errors are ignored, because the failure reason has already been printed. */
  void show(TaskStatus status) {
    Address agent = agents.get(status.getSlaveId());
    boolean hasRun = !status.hasSource() || status.getSource() != TaskStatus.Source.SOURCE_MASTER;
    if (agent == null || !hasRun) return;
    Callbacks.daemons("tepui-task-errors").newThread(() -> {
      try {
        printTail(readTail(agent, path(status)).split("\\n"));
      } catch (IOException error) {
        // Best effort.
      }
    }).start();
  }

  private String path(TaskStatus status) throws UnsupportedEncodingException {
    // A command task's executor id equals its task id.
    String executor = status.hasExecutorId() ? status.getExecutorId().getValue() : status.getTaskId().getValue();
    String file = "/frameworks/" + config.id().getValue() + "/executors/" + executor + "/runs/latest/stderr";
    return "/files/download?path=" + URLEncoder.encode(file, "UTF-8");
  }

  /** Downloads only the end of the file, which may be very large. */
  private String readTail(Address agent, String path) throws IOException {
    long from;
    try (Connection connection = new Connection(agent, access)) {
      Response response = connection.get(path, Collections.<String, String>emptyMap(), Limits.CONNECT_MS);
      if (response.status != 200) return "";
      String length = response.header("content-length");
      from = length == null ? 0 : Long.parseLong(length) - Limits.STDERR_TAIL_BYTES;
      if (from <= 0) return response.text();
    }
    try (Connection connection = new Connection(agent, access)) {
      return connection.get(path, Collections.singletonMap("Range", "bytes=" + from + "-"), Limits.CONNECT_MS).text();
    }
  }

  private static void printTail(String[] lines) {
    List<String> relevant = new ArrayList<>();
    for (String each : lines) {
      if (!each.trim().isEmpty() && !STACK_FRAME.matcher(each).lookingAt()) relevant.add(each);
    }
    int from = Math.max(0, relevant.size() - Limits.STDERR_TAIL_LINES);
    for (String each : relevant.subList(from, relevant.size())) Notices.print("  " + each);
  }
}
