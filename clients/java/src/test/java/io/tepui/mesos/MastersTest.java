package io.tepui.mesos;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.After;
import org.junit.Test;

/** Parsing of master addresses. */
public class MastersTest {
  @After
  public void forget() {
    System.clearProperty("tepui.master");
  }

  private static String read(String text) {
    return Masters.read(text).toString();
  }

  @Test
  public void parsesOneOrSeveralAddresses() {
    assertEquals("10.0.0.1:5050", read("10.0.0.1"));
    assertEquals("a:1,b:5050,[::1]:7", read(" a:1, b ,[::1]:7,"));
    assertEquals("[fe80::1]:5050", read("fe80::1"));
    assertEquals("m:5050", read("mesos://m/"));
  }

  @Test
  public void detectsHttps() {
    assertTrue(Masters.read("https://m").isHttps);
  }

  @Test
  public void readsAddressesFromAFile() throws Exception {
    Path file = Files.createTempFile("masters", "");
    Files.write(file, "a,b\n".getBytes(StandardCharsets.UTF_8));
    assertEquals("a:5050,b:5050", read("file://" + file));
    Files.delete(file);
  }

  @Test
  public void usesTheHostsOfAZooKeeperUrl() {
    assertEquals("a:5050,b:5050", read("zk://kim:secret@a:2181,b:2181/mesos"));
    System.setProperty("tepui.master", "m1:5050,m2:5060");
    assertEquals("m1:5050,m2:5060", read("zk://a:2181/mesos"));
  }

  @Test
  public void rejectsInvalidAddresses() {
    for (String wrong : new String[] {"", " , ", "a:0", "a:port", "a b", "zk:///mesos", "file:///none"}) {
      assertThrows(wrong, IllegalArgumentException.class, () -> Masters.read(wrong));
    }
  }
}
