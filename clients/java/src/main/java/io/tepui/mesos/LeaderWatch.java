package io.tepui.mesos;

import java.io.IOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Decides when to abandon one attempt to subscribe, or the stream that it has opened. A host that hangs or loses power closes no
 * connections, and a timeout cannot tell it from a busy leader. So the watch holds a request at each other master, which responds
 * when it knows the leader of a newer term.
 */
final class LeaderWatch implements AutoCloseable {
  private static final String PATH = "/tepui/v1/leader";
  private static final Map<String, String> HEADERS = Collections.singletonMap(KnownMasters.HEADER, "1");

  private final Connection watched;
  private final KnownMasters masters;
  private final Access access;
  private final long askFromMs = Clock.nowMs() + Limits.ASK_OTHERS_AFTER_MS;
  private final Set<Address> asked = new HashSet<>();
  private final Map<Address, Connection> connections = new HashMap<>();
  /** Has the term that the exchange belongs to. */
  private Leader known;
  private Leader successor;
  private boolean isAlive;
  private boolean isClosed;

  /** @param watched is closed when there is a successor */
  LeaderWatch(Leader known, Connection watched, KnownMasters masters, Access access) {
    this.known = known;
    this.watched = watched;
    this.masters = masters;
    this.access = access.withoutAuthorization();
  }

  /** Starts to ask the masters that are not being asked yet. */
  synchronized void askOthers() {
    for (Address each : masters.current()) {
      if (isClosed || each.equals(watched.to) || !asked.add(each)) continue;
      start(() -> keepAsking(each));
      if (!known.hasTerm() && !isAlive && asked.add(watched.to)) start(this::probe);
    }
  }

  /** The watched master has responded. @param reported null if it knows no leader */
  synchronized void responded(Leader reported) {
    isAlive = true;
    if (reported != null && reported.hasTerm()) known = reported;
    notifyAll();
  }

  /** @return null unless the watch has closed the watched connection */
  synchronized Leader successor() {
    return successor;
  }

  @Override
  public synchronized void close() {
    isClosed = true;
    for (Connection each : connections.values()) each.close();
    notifyAll();
  }

  private static void start(Runnable work) {
    Callbacks.daemons("tepui-leader-watch").newThread(work).start();
  }

  /** Without a term, only a response can tell a busy leader that is known by another name from a silent master. */
  private void probe() {
    if (!waitUntil(askFromMs, true) || known().hasTerm()) return;
    try {
      Leader reported = ask(watched.to, PATH);
      synchronized (this) {
        responded(known.hasTerm() ? null : reported);
      }
    } catch (IOException error) {
      // The other masters decide.
    }
    disconnect(watched.to);
  }

  private void keepAsking(Address master) {
    long intervalMs = Limits.LEADER_QUERY_INTERVAL_MS_MIN;
    long nextMs = askFromMs;
    while (waitUntil(nextMs, false) && masters.current().contains(master)) {
      long startMs = Clock.nowMs();
      long after = known().term;
      try {
        Leader reported = ask(master, PATH + "?after=" + after);
        if (reported != null) judge(reported);
        askOthers();
      } catch (IOException error) {
        disconnect(master);
      }
      boolean wasUseful = Clock.nowMs() - startMs > intervalMs || known().term > after;
      intervalMs = wasUseful ? Limits.LEADER_QUERY_INTERVAL_MS_MIN : Math.min(2 * intervalMs, Limits.LEADER_QUERY_INTERVAL_MS_MAX);
      nextMs = startMs + intervalMs;
    }
    synchronized (this) {
      disconnect(master);
      asked.remove(master);
    }
  }

  private Leader ask(Address master, String path) throws IOException {
    Response response = connectionTo(master).get(path, HEADERS, Limits.LEADER_QUERY_MS);
    masters.learn(response, master);
    return Leader.ofReport(response);
  }

  private synchronized void judge(Leader reported) {
    boolean isWatched = reported.at.equals(watched.to);
    if (!known.hasTerm() && !isWatched) waitUntil(askFromMs + Limits.UNKNOWN_TERM_GRACE_MS, true);
    if (isClosed || known.hasTerm() && !reported.succeeds(known)) return;
    boolean isOver = known.hasTerm() ? isAlive || !isWatched : !isAlive && !isWatched;
    if (!isOver) {
      known = reported;
      return;
    }
    successor = reported;
    watched.close();
    close();
  }

  private synchronized Leader known() {
    return known;
  }

  private synchronized Connection connectionTo(Address master) throws IOException {
    if (isClosed) throw new IOException("the watch has ended");
    Connection last = connections.get(master);
    if (last != null && last.isFresh()) return last;
    disconnect(master);
    Connection opened = new Connection(master, access);
    connections.put(master, opened);
    return opened;
  }

  private synchronized void disconnect(Address master) {
    Connection last = connections.remove(master);
    if (last != null) last.close();
  }

  /** @return false if the watch has ended, or if <code>endsWithResponse</code> and the watched master has responded */
  private synchronized boolean waitUntil(long timeMs, boolean endsWithResponse) {
    try {
      while (!isClosed && !(endsWithResponse && isAlive)) {
        long leftMs = timeMs - Clock.nowMs();
        if (leftMs <= 0) return true;
        wait(leftMs);
      }
    } catch (InterruptedException ended) {
      close();
    }
    return false;
  }
}
