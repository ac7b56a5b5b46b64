package io.tepui.mesos;

import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import javax.net.ssl.SSLException;

/** Turns connection errors into messages that suggest a fix. */
final class Unreachable {
  private Unreachable() {}

  static String reason(IOException error) {
    if (error instanceof UnknownHostException) return "unknown host";
    if (error instanceof ConnectException) return "cannot connect (" + error.getMessage() + ")";
    if (error instanceof NoRouteToHostException) return "no route to host";
    if (error instanceof SocketTimeoutException) return "timed out";
    if (error instanceof SSLException) return ofTls(String.valueOf(error.getMessage()));
    return error.getMessage() == null ? error.toString() : error.getMessage();
  }

  private static String ofTls(String message) {
    if (message.contains("unable to find valid certification path")) {
      return "the server's certificate is signed by an unknown CA: set TEPUI_CA to the cluster's CA certificate";
    }
    if (message.contains("unrecognized SSL message")) {
      return "the server does not use HTTPS: unset TEPUI_CA and remove https:// from the address";
    }
    return "HTTPS failed: " + message;
  }
}
