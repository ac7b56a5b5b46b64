package io.tepui.mesos;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import java.util.Collection;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;

/**
 * Configures TLS from the PEM settings that <code>tepui</code> uses: <code>TEPUI_CA</code>, <code>TEPUI_CERT</code> and
 * <code>TEPUI_KEY</code>.
 */
final class Certificates {
  private static final Pattern KEY = Pattern.compile("-----BEGIN ([A-Z ]*)PRIVATE KEY-----([^-]+)-----END");
  private static final char[] NO_PASSWORD = new char[0];

  private Certificates() {}

  /** @return null for plain HTTP, if no CA is set and HTTPS was not requested */
  static SSLSocketFactory fromSettings(boolean isHttps) {
    String ca = Settings.text("TEPUI_CA");
    if (ca.isEmpty() && !isHttps) return null;
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(ownCertificate(), ca.isEmpty() ? null : trust(ca).getTrustManagers(), null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException | IOException error) {
      throw new IllegalArgumentException("cannot configure TLS: " + error.getMessage(), error);
    }
  }

  private static TrustManagerFactory trust(String ca) throws GeneralSecurityException, IOException {
    KeyStore store = emptyStore();
    int count = 0;
    for (Certificate each : certificates("TEPUI_CA", ca)) store.setCertificateEntry("ca" + count++, each);
    TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    return trust;
  }

  private static KeyManager[] ownCertificate() throws GeneralSecurityException, IOException {
    String certificate = Settings.text("TEPUI_CERT");
    String key = Settings.text("TEPUI_KEY");
    if (certificate.isEmpty() || key.isEmpty()) return null;
    KeyStore store = emptyStore();
    Certificate[] chain = certificates("TEPUI_CERT", certificate).toArray(new Certificate[0]);
    store.setKeyEntry("own", privateKey(pem("TEPUI_KEY", key)), NO_PASSWORD, chain);
    KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, NO_PASSWORD);
    return keys.getKeyManagers();
  }

  private static KeyStore emptyStore() throws GeneralSecurityException, IOException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }

  private static Collection<? extends Certificate> certificates(String variable, String value)
      throws GeneralSecurityException, IOException {
    byte[] text = pem(variable, value).getBytes(StandardCharsets.US_ASCII);
    Collection<? extends Certificate> found =
        CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(text));
    if (found.isEmpty()) throw new GeneralSecurityException(variable + " contains no PEM certificate");
    return found;
  }

  private static PrivateKey privateKey(String pem) throws GeneralSecurityException {
    Matcher found = KEY.matcher(pem);
    if (!found.find()) throw new GeneralSecurityException("TEPUI_KEY contains no PEM private key");
    if (!found.group(1).isEmpty()) {
      throw new GeneralSecurityException("TEPUI_KEY must be in PKCS #8 format: openssl pkcs8 -topk8 -nocrypt -in OLD -out NEW");
    }
    PKCS8EncodedKeySpec bytes = new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(found.group(2)));
    for (String algorithm : new String[] {"EC", "RSA", "Ed25519"}) {
      try {
        return KeyFactory.getInstance(algorithm).generatePrivate(bytes);
      } catch (GeneralSecurityException ofAnotherKind) {
        // Try the next algorithm.
      }
    }
    throw new GeneralSecurityException("this Java version does not support the key type of TEPUI_KEY");
  }

  /** A setting is either PEM text or the path of a PEM file. */
  private static String pem(String variable, String value) throws IOException {
    if (value.contains("-----BEGIN ")) return value;
    try {
      return new String(Files.readAllBytes(Paths.get(value)), StandardCharsets.US_ASCII);
    } catch (IOException error) {
      throw new IOException(variable + ": " + error, error);
    }
  }
}
