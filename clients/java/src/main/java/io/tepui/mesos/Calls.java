package io.tepui.mesos;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Supplier;

/**
 * Sends a framework's or executor's calls in order on a background thread, so that driver methods do not block. Without a
 * subscription, calls are queued until there is a new one or they are abandoned.
 */
final class Calls implements Runnable {
  /** Receives the failure of a call. */
  interface Outcome {
    /** The call was rejected, or abandoned before it was sent. */
    void failed(String reason);
  }

  static final class Call {
    final Supplier<byte[]> body;
    /** Whether the call is idempotent. Other calls are not retried if their outcome is unknown. */
    final boolean isRepeatable;
    final Outcome outcome;

    /** @param body evaluated when the call is sent */
    Call(Supplier<byte[]> body, boolean isRepeatable, Outcome outcome) {
      this.body = body;
      this.isRepeatable = isRepeatable;
      this.outcome = outcome;
    }
  }

  private final Sender sender;
  private final Deque<Call> waiting = new ArrayDeque<>();
  private Subscription.Stream stream;
  private boolean hasGivenUp;
  private boolean isClosed;

  Calls(Sender sender) {
    this.sender = sender;
  }

  /** Starts sending queued and future calls on this stream. */
  synchronized void open(Subscription.Stream opened) {
    stream = opened;
    hasGivenUp = false;
    notifyAll();
  }

  /** Queues further calls until there is a new stream. */
  synchronized void interrupt() {
    stream = null;
  }

  synchronized Subscription.Stream stream() {
    return stream;
  }

  /** Fails the queued calls, and all further calls until there is a new stream. */
  void giveUp(String reason) {
    List<Call> dropped;
    synchronized (this) {
      hasGivenUp = true;
      dropped = new ArrayList<>(waiting);
      waiting.clear();
      notifyAll();
    }
    for (Call each : dropped) each.outcome.failed(reason);
  }

  void add(Call call) {
    synchronized (this) {
      if (!hasGivenUp && waiting.size() < Limits.CALLS_WAITING) {
        waiting.addLast(call);
        notifyAll();
        return;
      }
    }
    call.outcome.failed(hasGivenUp ? "not connected to a master" : "too many calls are queued");
  }

  /** Waits until all queued calls have been sent or abandoned, or the timeout expires. */
  synchronized void finish(long timeoutMs) {
    long deadline = Clock.nowMs() + timeoutMs;
    try {
      long left = timeoutMs;
      while (left > 0 && !isClosed && !waiting.isEmpty()) {
        wait(left);
        left = deadline - Clock.nowMs();
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
    end();
  }

  synchronized void end() {
    isClosed = true;
    notifyAll();
  }

  @Override
  public void run() {
    try {
      while (sendNext()) {
        // Until shutdown.
      }
    } catch (InterruptedException ended) {
      // An interrupt means shutdown.
    } finally {
      sender.close();
    }
  }

  private boolean sendNext() throws InterruptedException {
    Call call;
    Subscription.Stream to;
    synchronized (this) {
      while (!isClosed && (waiting.isEmpty() || stream == null)) wait();
      if (isClosed) return false;
      call = waiting.peekFirst();
      to = stream;
    }
    if (send(call, to)) done(call);
    return true;
  }

  private synchronized void done(Call call) {
    if (waiting.peekFirst() == call) waiting.removeFirst();
    notifyAll();
  }

  /** @return false if the call should be retried */
  private boolean send(Call call, Subscription.Stream to) {
    try {
      sender.send(call.body.get(), to);
      return true;
    } catch (Sender.RejectedException rejection) {
      call.outcome.failed(rejection.getMessage());
      return true;
    } catch (IOException error) {
      // Resubscribing invalidates the call if it is still in flight, so later reconciliation is reliable.
      synchronized (this) {
        if (stream == to) stream = null;
      }
      to.close();
      return !call.isRepeatable;
    }
  }
}
