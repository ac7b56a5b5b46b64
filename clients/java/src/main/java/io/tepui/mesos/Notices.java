package io.tepui.mesos;

/** Prints messages for the user to standard error, because frameworks use many different loggers, or none. */
public final class Notices {
  private Notices() {}

  /** @param text one line, without a prefix */
  public static void print(String text) {
    System.err.println("tepui: " + text);
  }
}
