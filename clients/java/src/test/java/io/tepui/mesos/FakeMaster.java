package io.tepui.mesos;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.MasterInfo;
import org.apache.mesos.scheduler.Protos.Call;
import org.apache.mesos.scheduler.Protos.Event;

/** A fake master that sends the events that a test specifies and records the calls that it receives. */
final class FakeMaster implements AutoCloseable {
  /** Longer than the part of a response body that the driver retains. */
  private static final String LONG_LINE = new String(new char[2 * Limits.RESPONSE_BYTES]).replace('\0', 'x');

  private static final String STACK = new String(new char[2 * Limits.STDERR_TAIL_LINES]).replace("\0", "\tat some.Class\n");

  /** The accepted calls, including SUBSCRIBE. */
  final BlockingQueue<Call> heard = new LinkedBlockingQueue<>();
  /** The Authorization header of the latest request. */
  volatile String authorization;
  /** The address to redirect to; null if this master is the leader. */
  volatile String leader;
  /** The error status for every call; 0 accepts calls. */
  volatile int refusal;
  /** Records calls but never responds, like a host that lost power. */
  volatile boolean isSilent;
  private final HttpServer server;
  private volatile HttpExchange stream;
  private int streams;

  FakeMaster() throws IOException {
    this(0);
  }

  /** @param port the port of a stopped fake master, or 0 */
  FakeMaster(int port) throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 0);
    server.setExecutor(Executors.newCachedThreadPool(Callbacks.daemons("fake-master")));
    server.createContext("/api/v1/scheduler", this::handle);
    server.createContext("/files/download", this::download);
    server.start();
  }

  String address() {
    return "127.0.0.1:" + server.getAddress().getPort();
  }

  int port() {
    return server.getAddress().getPort();
  }

  private void handle(HttpExchange exchange) throws IOException {
    authorization = exchange.getRequestHeaders().getFirst("Authorization");
    Call call = Call.parseFrom(bytesOf(exchange.getRequestBody()));
    if (leader != null) {
      exchange.getResponseHeaders().set("Location", "//" + leader + "/api/v1/scheduler");
      exchange.sendResponseHeaders(307, -1);
    } else if (refusal != 0) {
      byte[] text = "not like that".getBytes(StandardCharsets.UTF_8);
      exchange.sendResponseHeaders(refusal, text.length);
      exchange.getResponseBody().write(text);
    } else if (call.getType() == Call.Type.SUBSCRIBE) {
      subscribe(exchange, call);
      return;
    } else {
      boolean responds = !isSilent;
      if (responds) exchange.sendResponseHeaders(202, -1);
      heard.add(call);
      if (!responds) return;
    }
    exchange.close();
  }

  /** Serves a file as an agent would: a long line, the file's own path, and a stack trace. */
  private void download(HttpExchange exchange) throws IOException {
    byte[] text = (LONG_LINE + "\n" + exchange.getRequestURI().getQuery() + "\n" + STACK).getBytes(StandardCharsets.UTF_8);
    String range = exchange.getRequestHeaders().getFirst("Range");
    int from = range == null ? 0 : Integer.parseInt(range.replaceAll("\\D", ""));
    exchange.sendResponseHeaders(range == null ? 200 : 206, text.length - from);
    exchange.getResponseBody().write(text, from, text.length - from);
    exchange.close();
  }

  private void subscribe(HttpExchange exchange, Call call) throws IOException {
    exchange.getResponseHeaders().set("Mesos-Stream-Id", "stream-" + ++streams);
    exchange.sendResponseHeaders(200, 0);
    stream = exchange;
    MasterInfo info = MasterInfo.newBuilder().setId("fake").setIp(0).setPort(port()).build();
    send(Event.newBuilder().setType(Event.Type.SUBSCRIBED).setSubscribed(Event.Subscribed.newBuilder()
        .setFrameworkId(FrameworkID.newBuilder().setValue("framework-1")).setMasterInfo(info)).build());
    heard.add(call);
  }

  void send(Event event) throws IOException {
    byte[] bytes = event.toByteArray();
    stream.getResponseBody().write((bytes.length + "\n").getBytes(StandardCharsets.US_ASCII));
    stream.getResponseBody().write(bytes);
    stream.getResponseBody().flush();
  }

  /** Closes the stream but keeps accepting requests. */
  void hangUp() {
    stream.close();
  }

  /** Waits for the next call of this type and skips others. */
  Call next(Call.Type type) throws InterruptedException {
    for (;;) {
      Call call = heard.poll(30, TimeUnit.SECONDS);
      if (call == null) throw new AssertionError("no " + type);
      if (call.getType() == type) return call;
    }
  }

  private static byte[] bytesOf(InputStream in) throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    byte[] part = new byte[4096];
    for (int count = in.read(part); count >= 0; count = in.read(part)) all.write(part, 0, count);
    return all.toByteArray();
  }

  /** Simulates a crash. */
  @Override
  public void close() {
    server.stop(0);
  }
}
