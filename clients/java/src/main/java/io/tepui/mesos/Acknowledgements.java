package io.tepui.mesos;

import java.io.IOException;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/**
 * Sends acknowledgements concurrently, because each waits for a commit and they concern different tasks. A lost acknowledgement is
 * harmless: the agent retries the update.
 */
final class Acknowledgements {
  private final Access access;
  private final String path;
  private final ThreadPoolExecutor threads;
  /** Idle senders with open connections, most recently used first. */
  private final ConcurrentLinkedDeque<Sender> idle = new ConcurrentLinkedDeque<>();
  private volatile boolean isRemoving;

  Acknowledgements(Access access, String path) {
    this.access = access;
    this.path = path;
    int atOnce = Limits.ACKNOWLEDGEMENTS_AT_ONCE;
    threads = new ThreadPoolExecutor(
        atOnce, atOnce, 10, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), Callbacks.daemons("tepui-acknowledgements"));
    threads.allowCoreThreadTimeOut(true);
    threads.setRejectedExecutionHandler(new ThreadPoolExecutor.DiscardPolicy());
  }

  /** Does not block. */
  void send(byte[] call, Subscription.Stream stream) {
    threads.execute(() -> {
      Sender last = idle.pollFirst();
      Sender sender = last == null ? new Sender(access, path) : last;
      try {
        sender.send(call, stream);
      } catch (Sender.RejectedException rejection) {
        if (!isRemoving) Notices.print("ACKNOWLEDGE was rejected: " + rejection.getMessage());
      } catch (IOException error) {
        // The agent will retry the update.
      }
      idle.addFirst(sender);
    });
  }

  /** Suppresses rejection messages, which are expected once the framework is being removed. */
  void expectRemoval() {
    isRemoving = true;
  }

  /** Shuts down after sending the queued acknowledgements. */
  void end() {
    threads.execute(() -> {
      for (Sender each = idle.pollFirst(); each != null; each = idle.pollFirst()) each.close();
    });
    threads.shutdown();
  }
}
