package io.tepui.mesos;

import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;

/** An HTTP/1.1 response, with a streaming body. */
final class Response extends InputStream {
  final int status;
  private final Map<String, String> headers;
  private final InputStream in;
  private final boolean isChunked;
  /** Bytes left in the body or the current chunk; negative if the body ends with the connection. */
  private long left;
  private boolean isComplete;

  private Response(int status, Map<String, String> headers, InputStream in) throws IOException {
    this.status = status;
    this.headers = headers;
    this.in = in;
    this.isChunked = "chunked".equalsIgnoreCase(header("transfer-encoding"));
    String length = header("content-length");
    left = isChunked ? 0 : status == 204 ? 0 : length == null ? -1 : number(length, 10);
    isComplete = !isChunked && left == 0;
  }

  static Response read(InputStream in) throws IOException {
    for (;;) {
      String[] words = line(in).split(" ", 3);
      if (words.length < 2 || !words[0].startsWith("HTTP/1.")) throw new IOException("the response is not HTTP");
      Map<String, String> headers = new HashMap<>();
      for (String line = line(in); !line.isEmpty(); line = line(in)) {
        int colon = line.indexOf(':');
        if (colon > 0) headers.put(line.substring(0, colon).toLowerCase(Locale.ROOT), line.substring(colon + 1).trim());
      }
      int status = (int) number(words[1], 10);
      if (status >= 200) return new Response(status, headers, in);
    }
  }

  /** @return null if the header is absent */
  String header(String lowerCaseName) {
    return headers.get(lowerCaseName);
  }

  /** Reads the rest of the body, truncated to a length that suits an error message. */
  String text() throws IOException {
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    byte[] part = new byte[4096];
    for (int count = read(part); count >= 0; count = read(part)) {
      if (text.size() < Limits.RESPONSE_BYTES) text.write(part, 0, count);
    }
    return new String(text.toByteArray(), StandardCharsets.UTF_8).trim();
  }

  /** Whether the connection can be reused. */
  boolean isReadToEnd() {
    return isComplete && left >= 0 && !"close".equalsIgnoreCase(header("connection"));
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  @Override
  public int read(byte[] into, int offset, int length) throws IOException {
    if (length == 0) return 0;
    if (isChunked && left == 0 && !isComplete) nextChunk();
    if (isComplete) return -1;
    int count = in.read(into, offset, left < 0 ? length : (int) Math.min(length, left));
    if (count < 0 && left >= 0) throw new EOFException("the connection closed in the middle of a response");
    if (count < 0) isComplete = true;
    if (count > 0 && left > 0) consumed(count);
    return count;
  }

  private void consumed(int count) throws IOException {
    left -= count;
    if (left > 0) return;
    if (isChunked) line(in);
    else isComplete = true;
  }

  private void nextChunk() throws IOException {
    left = number(line(in).replaceFirst(";.*$", "").trim(), 16);
    if (left > 0) return;
    isComplete = true;
    while (!line(in).isEmpty()) {
      // Trailers are ignored.
    }
  }

  private static long number(String text, int radix) throws IOException {
    try {
      long number = Long.parseLong(text, radix);
      if (number >= 0) return number;
    } catch (NumberFormatException error) {
      // Reported below.
    }
    throw new IOException("the response contains \"" + text + "\" where a number was expected");
  }

  private static String line(InputStream in) throws IOException {
    ByteArrayOutputStream line = new ByteArrayOutputStream();
    for (int each = in.read(); each != '\n'; each = in.read()) {
      if (each < 0) throw new EOFException("the connection closed without a response");
      if (line.size() >= Limits.HEAD_LINE_BYTES) throw new IOException("a response header line is too long");
      if (each != '\r') line.write(each);
    }
    return new String(line.toByteArray(), StandardCharsets.ISO_8859_1);
  }
}
