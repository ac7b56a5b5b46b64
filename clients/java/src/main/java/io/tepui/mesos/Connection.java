package io.tepui.mesos;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;

/**
 * An HTTP/1.1 connection to one master or agent, without pipelining. Java's built-in client is unsuitable: it may retry a POST by
 * itself, and it cannot close a stream that is being read.
 */
final class Connection implements Closeable {
  final Address to;
  private final Access access;
  private final Socket plain = new Socket(java.net.Proxy.NO_PROXY);
  private Socket socket;
  private InputStream in;
  private OutputStream out;
  private Response last;
  private long usedMs = Clock.nowMs();

  /** The first request connects, so that another thread can interrupt that too. */
  Connection(Address to, Access access) {
    this.to = to;
    this.access = access;
  }

  /** @throws IOException if connecting fails, or the server's certificate does not match its address */
  private void connect() throws IOException {
    try {
      plain.connect(new InetSocketAddress(to.host, to.port), Limits.CONNECT_MS);
      plain.setTcpNoDelay(true);
      plain.setSoTimeout(Limits.CONNECT_MS);
      socket = access.tls == null ? plain : secure(plain, to, access);
      in = new BufferedInputStream(socket.getInputStream());
      out = socket.getOutputStream();
    } catch (IOException error) {
      plain.close();
      throw error;
    }
  }

  private static Socket secure(Socket plain, Address to, Access access) throws IOException {
    SSLSocket secured = (SSLSocket) access.tls.createSocket(plain, to.host, to.port, true);
    SSLParameters parameters = secured.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS");
    secured.setSSLParameters(parameters);
    secured.startHandshake();
    return secured;
  }

  Response post(String path, Map<String, String> headers, byte[] body, int timeoutMs) throws IOException {
    return request("POST", path, headers, body, timeoutMs);
  }

  /** Sends a GET request. @see #request */
  Response get(String path, Map<String, String> headers, int timeoutMs) throws IOException {
    return request("GET", path, headers, new byte[0], timeoutMs);
  }

  /**
   * @param timeoutMs timeout for the response headers and for each read of the body
   * @throws IOException if the outcome is unknown; the connection is then unusable
   */
  private Response request(String method, String path, Map<String, String> headers, byte[] body, int timeoutMs)
      throws IOException {
    if (out == null) connect();
    StringBuilder head = new StringBuilder(method + " " + path + " HTTP/1.1\r\nHost: " + to + "\r\n");
    if (access.authorization != null) head.append("Authorization: ").append(access.authorization).append("\r\n");
    for (Map.Entry<String, String> each : headers.entrySet()) {
      head.append(each.getKey()).append(": ").append(each.getValue()).append("\r\n");
    }
    head.append("Content-Length: ").append(body.length).append("\r\n\r\n");
    byte[] first = head.toString().getBytes(StandardCharsets.UTF_8);
    byte[] all = new byte[first.length + body.length];
    System.arraycopy(first, 0, all, 0, first.length);
    System.arraycopy(body, 0, all, first.length, body.length);
    socket.setSoTimeout(timeoutMs);
    out.write(all);
    out.flush();
    last = Response.read(in);
    usedMs = Clock.nowMs();
    return last;
  }

  void setReadTimeout(int readTimeoutMs) throws SocketException {
    socket.setSoTimeout(readTimeoutMs);
  }

  /** Whether the connection can be reused. The server may be about to close an idle one. */
  boolean isFresh() {
    return !plain.isClosed() && (last == null || last.isReadToEnd()) && Clock.nowMs() - usedMs < Limits.IDLE_CONNECTION_MS;
  }

  /** A blocked thread gets an IOException immediately. Closing the TLS socket instead could wait for a silent server. */
  @Override
  public void close() {
    try {
      plain.close();
    } catch (IOException error) {
      // The connection is discarded anyway.
    }
  }
}
