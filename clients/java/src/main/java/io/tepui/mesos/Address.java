package io.tepui.mesos;

import java.util.Objects;

/** The host and port of a master or agent. */
final class Address {
  final String host;
  final int port;

  Address(String host, int port) {
    this.host = host;
    this.port = port;
  }

  /**
   * Parses <code>host</code>, <code>host:port</code>, <code>::1</code> or <code>[::1]:port</code>.
   *
   * @throws IllegalArgumentException if the address is invalid
   */
  static Address read(String text, int defaultPort) {
    String host = text.trim();
    String port = "";
    int colon = host.lastIndexOf(':');
    boolean hasBrackets = host.startsWith("[");
    boolean isBareIpv6 = !hasBrackets && host.indexOf(':') != colon;
    if (colon >= 0 && !isBareIpv6 && !host.endsWith("]")) {
      port = host.substring(colon + 1);
      host = host.substring(0, colon);
    }
    if (hasBrackets && host.endsWith("]")) host = host.substring(1, host.length() - 1);
    if (host.isEmpty() || !host.matches("[\\w.:%-]+")) {
      throw new IllegalArgumentException("\"" + text + "\" is not a valid address: expected host:port");
    }
    return new Address(host, port.isEmpty() ? defaultPort : readPort(port, text));
  }

  private static int readPort(String port, String text) {
    int number = port.matches("[0-9]{1,5}") ? Integer.parseInt(port) : 0;
    if (number < 1 || number > 65535) {
      throw new IllegalArgumentException("\"" + text + "\": the port must be a number from 1 to 65535");
    }
    return number;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Address && ((Address) other).host.equals(host) && ((Address) other).port == port;
  }

  @Override
  public int hashCode() {
    return Objects.hash(host, port);
  }

  @Override
  public String toString() {
    return (host.indexOf(':') < 0 ? host : "[" + host + "]") + ":" + port;
  }
}
