package io.tepui.mesos;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Maintains one event stream: finds the leader, subscribes, reads events, and resubscribes when the stream breaks or another
 * leader is elected. The owner interprets the events.
 */
public final class Subscription implements Runnable {
  /** Receives the events. All methods are called on the event reader thread. */
  interface Owner {
    /** False for an executor, which must stay with its agent. */
    boolean followsLeader();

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
    private volatile boolean areCallsClosed;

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
      if (areCallsClosed) ofCalls.close();
    }

    void closed(Connection ofCalls) {
      calls.remove(ofCalls);
    }

    /** Aborts the calls in flight and later ones, because a host that lost power never closes its connections. */
    void closeCalls() {
      areCallsClosed = true;
      for (Connection each : calls) each.close();
    }

    void setReadTimeout(int readTimeoutMs) throws IOException {
      connection.setReadTimeout(readTimeoutMs);
    }
  }

  static final String PROTOBUF = "application/x-protobuf";

  private final KnownMasters masters;
  private final Access access;
  private final String path;
  private final int readTimeoutMs;
  private final Owner owner;
  private final Random random = new Random();
  private volatile Connection connection;
  private volatile boolean isClosed;
  /** Failed attempts since the last successful subscription. */
  private int failures;
  /** Consecutive redirects without a subscription. */
  private int redirects;
  private long searchingSinceMs;
  private boolean isReasonPrinted;

  /** @param silenceMs read timeout after which a stream is considered dead; 0 for none */
  Subscription(List<Address> addresses, Access access, String path, int readTimeoutMs, Owner owner) {
    this.masters = new KnownMasters(addresses);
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
    Leader leader = null;
    while (!isClosed) {
      leader = attempt(leader != null ? leader : Leader.guess(masters.nextCandidate()));
      if (isClosed) return;
      redirects = leader == null ? 0 : redirects + 1;
      if (redirects > Limits.REDIRECTS) leader = null;
      if (leader == null) pause();
    }
  }

  /** Subscribes, and reads the stream to its end. @return the master to try next; null if none has been named */
  private Leader attempt(Leader target) {
    Connection opened = new Connection(target.at, access);
    LeaderWatch watch = new LeaderWatch(target, opened, masters, access);
    Leader redirect = null;
    try {
      connection = opened;
      if (isClosed) return null;
      watch.askOthers();
      redirect = subscribe(opened, watch);
    } catch (IOException error) {
      if (watch.successor() == null) failed(target.at, Unreachable.reason(error));
    } finally {
      watch.close();
      opened.close();
    }
    Leader successor = watch.successor();
    if (successor == null) return redirect;
    if (!successor.at.equals(target.at)) masters.avoid(target.at);
    return successor;
  }

  /** @return null unless the response is a redirect */
  private Leader subscribe(Connection opened, LeaderWatch watch) throws IOException {
    Map<String, String> headers = headers(null);
    if (owner.followsLeader()) headers.put(KnownMasters.HEADER, "1");
    Response response = opened.post(path, headers, owner.subscribe(), Limits.SUBSCRIBE_MS);
    masters.learn(response, opened.to);
    watch.responded(Leader.inTermOf(response, opened.to));
    Leader redirect = Leader.ofRedirect(response);
    if (response.status == 200) follow(opened, response, watch);
    else if (response.status >= 400 && response.status < 500) onRejected(opened.to, response);
    else if (redirect == null) failed(opened.to, "responded with " + response.status + " " + response.text());
    return redirect;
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

  private void follow(Connection opened, Response response, LeaderWatch watch) {
    watch.askOthers();
    Stream stream = new Stream(opened, response.header("mesos-stream-id"));
    try {
      opened.setReadTimeout(readTimeoutMs);
      Records records = new Records(response);
      while (!isClosed) {
        byte[] event = records.next();
        failures = 0;
        redirects = 0;
        owner.take(event, stream);
      }
    } catch (IOException error) {
      // The caller resubscribes.
    }
    searchingSinceMs = Clock.nowMs();
    isReasonPrinted = false;
    if (!isClosed) owner.broken(stream);
    if (watch.successor() != null) stream.closeCalls();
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
    int round = Math.min(failures++ / masters.candidates().size(), 20);
    double longest = Math.min(Limits.BACKOFF_MS_MIN * Math.pow(1.5, round), Limits.BACKOFF_MS_MAX);
    try {
      Thread.sleep((long) (longest * (0.5 + random.nextDouble() / 2)));
    } catch (InterruptedException ended) {
      isClosed = true;
    }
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
