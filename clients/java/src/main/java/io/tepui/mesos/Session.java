package io.tepui.mesos;

import java.util.List;
import java.util.function.Supplier;
import org.apache.mesos.Protos.Status;

/** The threads and lifecycle shared by scheduler and executor sessions. */
public abstract class Session implements Subscription.Owner {
  final Lifecycle lifecycle = new Lifecycle(this::end);
  final Callbacks callbacks;
  final Subscription subscription;
  final Calls calls;

  /**
   * @param name name of the callback thread
   * @param silenceMs read timeout after which a stream is considered dead; 0 for none
   */
  Session(String name, List<Address> addresses, Access access, String path, int readTimeoutMs) {
    callbacks = new Callbacks(name, lifecycle);
    subscription = new Subscription(addresses, access, path, readTimeoutMs, this);
    calls = new Calls(new Sender(access, path));
  }

  public final Lifecycle lifecycle() {
    return lifecycle;
  }

  public final Status start() {
    if (lifecycle.start()) {
      Callbacks.daemons("tepui-calls").newThread(calls).start();
      Callbacks.daemons("tepui-events").newThread(subscription).start();
    }
    return lifecycle.status();
  }

  /** Called once, on any thread. */
  void end() {
    subscription.end();
    calls.end();
    callbacks.end();
  }

  /** Does not block. See {@link Calls.Call}. */
  final Status send(Supplier<byte[]> body, boolean isRepeatable, Calls.Outcome outcome) {
    if (lifecycle.isRunning()) calls.add(new Calls.Call(body, isRepeatable, outcome));
    return lifecycle.status();
  }
}
