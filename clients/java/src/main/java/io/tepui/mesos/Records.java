package io.tepui.mesos;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;

/** Reads RecordIO: each record is preceded by its length in decimal and a line feed. */
final class Records {
  private final DataInputStream in;

  Records(InputStream in) {
    this.in = new DataInputStream(in);
  }

  /** Blocks until the next record arrives. @throws IOException on an error or at the end of the stream */
  byte[] next() throws IOException {
    long length = 0;
    for (int digit = in.readUnsignedByte(); digit != '\n'; digit = in.readUnsignedByte()) {
      if (digit < '0' || digit > '9') throw new IOException("the event stream is not valid RecordIO");
      length = length * 10 + digit - '0';
      if (length > Limits.EVENT_BYTES) throw new IOException("an event exceeds " + Limits.EVENT_BYTES + " bytes");
    }
    byte[] record = new byte[(int) length];
    in.readFully(record);
    return record;
  }
}
