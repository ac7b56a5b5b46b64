package io.tepui.mesos;

import java.nio.charset.StandardCharsets;
import java.util.Base64;
import javax.net.ssl.SSLSocketFactory;

/** The TLS configuration and credentials used for masters and agents. */
public final class Access {
  /** The Authorization header; null for unauthenticated requests. */
  final String authorization;
  /** Null for plain HTTP. */
  final SSLSocketFactory tls;

  private Access(String authorization, SSLSocketFactory tls) {
    this.authorization = authorization;
    this.tls = tls;
  }

  /**
   * The framework's credential takes precedence over <code>TEPUI_TOKEN</code>, which takes precedence over
   * <code>TEPUI_PRINCIPAL</code> and <code>TEPUI_SECRET</code>. TLS is used if <code>TEPUI_CA</code> is set or an address starts
   * with https.
   *
   * @param principal null if the framework has no credential
   * @param secret the principal's secret
   * @throws IllegalArgumentException if a certificate or key is unusable
   */
  public static Access toMasters(Masters masters, String principal, String secret) {
    return new Access(authorization(principal, secret), Certificates.fromSettings(masters.isHttps));
  }

  /** Executors use plain HTTP to their local agent, with the token that the agent issued. */
  public static Access toAgent(String token) {
    return new Access(token == null || token.isEmpty() ? null : "Bearer " + token, null);
  }

  /** For requests that need no credential. */
  Access withoutAuthorization() {
    return new Access(null, tls);
  }

  private static String authorization(String principal, String secret) {
    if (principal != null && !principal.isEmpty()) return basic(principal, secret == null ? "" : secret);
    String token = Settings.text("TEPUI_TOKEN");
    if (!token.isEmpty()) return "Bearer " + token;
    String name = Settings.text("TEPUI_PRINCIPAL");
    return name.isEmpty() ? null : basic(name, Settings.text("TEPUI_SECRET"));
  }

  private static String basic(String principal, String secret) {
    byte[] pair = (principal + ":" + secret).getBytes(StandardCharsets.UTF_8);
    return "Basic " + Base64.getEncoder().encodeToString(pair);
  }
}
