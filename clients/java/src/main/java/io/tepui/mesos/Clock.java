package io.tepui.mesos;

/** A monotonic clock for timeouts. */
final class Clock {
  private Clock() {}

  static long nowMs() {
    return System.nanoTime() / 1_000_000;
  }
}
