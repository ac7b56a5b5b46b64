package io.tepui.mesos;

import java.io.IOException;

/** Sends the calls of a subscription one at a time. Not thread-safe. */
final class Sender {
  /** The call was rejected, and a retry would be rejected too. */
  static final class RejectedException extends Exception {
    private static final long serialVersionUID = 1;

    RejectedException(String reason) {
      super(reason);
    }
  }

  private final Access access;
  private final String path;
  private Connection connection;
  /** The stream for which the connection was opened. A later stream may lead to another process. */
  private Subscription.Stream last;

  Sender(Access access, String path) {
    this.access = access;
    this.path = path;
  }

  /** @throws IOException if the outcome is unknown or the stream has ended */
  void send(byte[] call, Subscription.Stream stream) throws IOException, RejectedException {
    if (connection == null || last != stream || !connection.isFresh()) reconnect(stream);
    Response response;
    String text;
    try {
      response = connection.post(path, Subscription.headers(stream), call, Limits.RESPONSE_MS);
      text = response.text();
    } catch (IOException error) {
      close();
      throw error;
    }
    if (response.status == 200 || response.status == 202) return;
    String reason = response.status + " " + text;
    boolean isTooLate = response.status == 307 || text.contains("not subscribed") || text.contains("match the stream ID");
    if (isTooLate || response.status >= 500 && response.status != 501) throw new IOException(reason);
    throw new RejectedException(reason);
  }

  private void reconnect(Subscription.Stream stream) {
    close();
    connection = new Connection(stream.at, access);
    last = stream;
    stream.opened(connection);
  }

  void close() {
    if (connection == null) return;
    connection.close();
    last.closed(connection);
    connection = null;
  }
}
