package io.tepui.mesos;

import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Runs the scheduler's or executor's callbacks in order, on a single thread. */
final class Callbacks {
  private final ThreadPoolExecutor thread;
  private final Semaphore capacity = new Semaphore(Limits.EVENTS_WAITING);
  private final Lifecycle lifecycle;
  private volatile boolean isMuted;

  Callbacks(String name, Lifecycle lifecycle) {
    this.lifecycle = lifecycle;
    thread = new ThreadPoolExecutor(1, 1, 0, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), daemons(name));
    thread.setRejectedExecutionHandler(new ThreadPoolExecutor.DiscardPolicy());
  }

  /** Creates daemon threads, which, like the native library's threads, do not keep the JVM alive. */
  static ThreadFactory daemons(String name) {
    return (work) -> {
      Thread thread = new Thread(work, name);
      thread.setDaemon(true);
      return thread;
    };
  }

  /** Queues a callback. It is skipped if the driver has been stopped or aborted. */
  void add(Runnable callback) {
    thread.execute(() -> runIfActive(callback));
  }

  /** Like {@link #add}, but blocks while the queue is full. */
  void addFromStream(Runnable callback) {
    capacity.acquireUninterruptibly();
    thread.execute(() -> {
      capacity.release();
      runIfActive(callback);
    });
  }

  /** Skips all further callbacks, although the driver is still running. */
  void mute() {
    isMuted = true;
  }

  /** Queues a final callback that runs even if the driver has ended. */
  void addLast(Runnable callback) {
    thread.execute(() -> run(callback));
    thread.shutdown();
  }

  /** Accepts no further callbacks. */
  void end() {
    thread.shutdown();
  }

  private void runIfActive(Runnable callback) {
    if (!isMuted && lifecycle.isRunning()) run(callback);
  }

  /** An exception from the callback aborts the driver. */
  private void run(Runnable callback) {
    try {
      callback.run();
    } catch (RuntimeException | Error error) {
      Notices.print("a callback threw an exception; aborting the driver:");
      error.printStackTrace();
      lifecycle.abort();
    }
  }
}
