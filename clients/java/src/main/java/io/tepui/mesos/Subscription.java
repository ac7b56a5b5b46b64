package io.tepui.mesos;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Maintains one event stream: finds the leader, subscribes, reads events, and resubscribes when the stream breaks. The owner
 * interprets the events.
 */
public final class Subscription implements Runnable {
  /** Receives the events. All methods are called on the event reader thread. */
  interface Owner {
    /** Returns the SUBSCRIBE call. Called for each attempt. */
    byte[] subscribe();

    /** @throws IOException if the event is malformed; the driver then resubscribes */
    void take(byte[] event, Stream stream) throws IOException;

    /** The stream has ended. */
    void broken(Stream stream);

    /** Called repeatedly while there is no stream. */
    void searching();

    /** The subscription was rejected and will not be retried. */
    void rejection(String reason);
  }

  /** One event stream. */
  static final class Stream {
    final Address at;
    /** The <code>Mesos-Stream-Id</code> header; null if absent. */
    final String id;
    private final Connection connection;
    /** The connections that carry this stream's calls. */
    private final Set<Connection> calls = ConcurrentHashMap.newKeySet();

    private Stream(Connection connection, String id) {
      this.at = connection.to;
      this.id = id;
      this.connection = connection;
    }

    /** Makes the reader fail. */
    void close() {
      connection.close();
    }

    void opened(Connection ofCalls) {
      calls.add(ofCalls);
    }

    void closed(Connection ofCalls) {
      calls.remove(ofCalls);
    }

    /** Aborts the calls in flight, because a host that lost power never closes its connections. */
    void closeCalls() {
      for (Connection each : calls) each.close();
    }

    void setReadTimeout(int readTimeoutMs) throws IOException {
      connection.setReadTimeout(readTimeoutMs);
    }
  }

  static final String PROTOBUF = "application/x-protobuf";
  private static final Pattern LOCATION = Pattern.compile("^(?:https?:)?//([^/]+)");

  private final List<Address> addresses;
  private final Access access;
  private final String path;
  private final int readTimeoutMs;
  private final Owner owner;
  private final Random random = new Random();
  private volatile Connection connection;
  private volatile boolean isClosed;
  private int next;
  /** Failed attempts since the last successful subscription. */
  private int failures;
  private long searchingSinceMs;
  private boolean isReasonPrinted;

  /** @param silenceMs read timeout after which a stream is considered dead; 0 for none */
  Subscription(List<Address> addresses, Access access, String path, int readTimeoutMs, Owner owner) {
    this.addresses = addresses;
    this.access = access;
    this.path = path;
    this.readTimeoutMs = readTimeoutMs;
    this.owner = owner;
  }

  /** May be called from any thread. Interrupts a blocked read. */
  void end() {
    isClosed = true;
    Connection open = connection;
    if (open != null) open.close();
  }

  @Override
  public void run() {
    searchingSinceMs = Clock.nowMs();
    Address leader = null;
    int redirects = 0;
    while (!isClosed) {
      Address at = leader != null ? leader : addresses.get(next++ % addresses.size());
      leader = null;
      try (Connection opened = new Connection(at, access, Limits.CONNECT_MS)) {
        connection = opened;
        if (isClosed) return;
        Response response = opened.post(path, headers(null), owner.subscribe(), Limits.SUBSCRIBE_MS);
        if (response.status == 200) follow(opened, response);
        else leader = leaderOf(response);
        if (response.status >= 400 && response.status < 500) onRejected(at, response);
        if (leader == null && response.status != 200) failed(at, "responded with " + response.status + " " + response.text());
      } catch (IOException error) {
        failed(at, Unreachable.reason(error));
      }
      if (isClosed) return;
      redirects = leader == null ? 0 : redirects + 1;
      if (redirects > Limits.REDIRECTS) leader = null;
      if (leader == null) pause();
    }
  }

  private void onRejected(Address at, Response response) throws IOException {
    isClosed = true;
    String text = response.text();
    owner.rejection(at + " responded with " + response.status + " " + text + advice(response.status, text));
  }

  private static String advice(int status, String text) {
    if (status == 401) return ": authenticate with a Credential, TEPUI_TOKEN, or TEPUI_PRINCIPAL and TEPUI_SECRET";
    // Typical responses of agents and unrelated servers.
    if (status == 404 || text.contains("parse body")) return ": is that the address of a master?";
    return "";
  }

  private void follow(Connection opened, Response response) {
    Stream stream = new Stream(opened, response.header("mesos-stream-id"));
    try {
      opened.setReadTimeout(readTimeoutMs);
      Records records = new Records(response);
      while (!isClosed) {
        byte[] event = records.next();
        failures = 0;
        owner.take(event, stream);
      }
    } catch (IOException error) {
      // The caller resubscribes.
    }
    searchingSinceMs = Clock.nowMs();
    isReasonPrinted = false;
    if (!isClosed) owner.broken(stream);
  }

  private void failed(Address at, String reason) {
    long searchedMs = Clock.nowMs() - searchingSinceMs;
    if (isClosed || isReasonPrinted || searchedMs < Limits.CONNECT_WARNING_MS) return;
    isReasonPrinted = true;
    Notices.print("unable to subscribe for " + searchedMs / 1000 + " s; " + at + ": " + reason);
  }

  /** The backoff grows per pass through the addresses, not per address, so that a new leader is found quickly. */
  private void pause() {
    owner.searching();
    int round = Math.min(failures++ / addresses.size(), 20);
    double longest = Math.min(Limits.BACKOFF_MS_MIN * Math.pow(1.5, round), Limits.BACKOFF_MS_MAX);
    try {
      Thread.sleep((long) (longest * (0.5 + random.nextDouble() / 2)));
    } catch (InterruptedException ended) {
      isClosed = true;
    }
  }

  /** @return null unless the response is a redirect */
  private static Address leaderOf(Response response) {
    String location = response.header("location");
    if (response.status != 307 || location == null) return null;
    Matcher found = LOCATION.matcher(location);
    return found.find() ? Address.read(found.group(1), Masters.PORT) : null;
  }

  /** Returns the request headers. @param stream null for SUBSCRIBE */
  static Map<String, String> headers(Stream stream) {
    Map<String, String> headers = new HashMap<>();
    headers.put("Content-Type", PROTOBUF);
    headers.put("Accept", PROTOBUF);
    if (stream != null && stream.id != null) headers.put("Mesos-Stream-Id", stream.id);
    return headers;
  }
}
