package io.tepui.mesos;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;

/** The configured master addresses. Any master works, because followers redirect to the leader. */
public final class Masters {
  static final int PORT = 5050;

  final List<Address> addresses;
  /** Whether any address starts with <code>https://</code>. */
  final boolean isHttps;

  private Masters(List<Address> addresses, boolean isHttps) {
    this.addresses = Collections.unmodifiableList(addresses);
    this.isHttps = isHttps;
  }

  /**
   * @param text a comma-separated list of <code>host:port</code>; <code>file:///path</code> of a file that contains such a list;
   *     or <code>zk://…</code>, see {@link #ofZooKeeper}
   * @throws IllegalArgumentException if the text is invalid
   */
  public static Masters read(String text) {
    String value = text.trim();
    if (value.startsWith("zk://")) return ofZooKeeper(value);
    if (value.startsWith("file://")) return read(contentOf(value.substring("file://".length())));
    List<Address> addresses = new ArrayList<>();
    boolean isHttps = false;
    for (String part : value.split(",")) {
      String each = part.trim();
      if (each.isEmpty()) continue;
      isHttps |= each.toLowerCase(Locale.ROOT).startsWith("https://");
      addresses.add(Address.read(each.replaceFirst("^(?i)(mesos|https?)://", "").replaceFirst("/.*$", ""), PORT));
    }
    if (addresses.isEmpty()) throw new IllegalArgumentException("no master address: specify at least one host:port");
    return new Masters(addresses, isHttps);
  }

  private static String contentOf(String path) {
    try {
      String content = new String(Files.readAllBytes(Paths.get(path)), StandardCharsets.UTF_8).trim();
      if (content.startsWith("file://")) throw new IllegalArgumentException(path + " refers to another file");
      return content;
    } catch (IOException error) {
      throw new IllegalArgumentException("cannot read the file of master addresses: " + error);
    }
  }

  /**
   * Tepui has no ZooKeeper. Uses <code>TEPUI_MASTER</code> if it is set. Otherwise uses the URL's hosts with the default master
   * port, because most Mesos clusters ran ZooKeeper on the master hosts.
   */
  private static Masters ofZooKeeper(String text) {
    String set = Settings.text("TEPUI_MASTER");
    if (!set.isEmpty() && !set.startsWith("zk://")) return read(set);
    String hosts = text.substring("zk://".length()).replaceFirst("/.*$", "").replaceFirst("^.*@", "");
    List<Address> addresses = new ArrayList<>();
    for (String each : hosts.split(",")) {
      if (!each.trim().isEmpty()) addresses.add(new Address(Address.read(each, PORT).host, PORT));
    }
    if (addresses.isEmpty()) throw new IllegalArgumentException("\"" + text + "\" contains no host");
    Masters masters = new Masters(addresses, false);
    Notices.print("ZooKeeper is not used: treating the hosts of " + text.replaceFirst("//.*@", "//") + " as the masters "
        + masters + ". If the masters run elsewhere, set TEPUI_MASTER.");
    return masters;
  }

  @Override
  public String toString() {
    StringBuilder text = new StringBuilder();
    for (Address each : addresses) text.append(text.length() == 0 ? "" : ",").append(each);
    return text.toString();
  }
}
