package io.tepui.mesos;

/**
 * Reads user settings from system properties or environment variables. For example, <code>TEPUI_MASTER</code> corresponds to the
 * property <code>tepui.master</code>.
 */
final class Settings {
  private Settings() {}

  /** @return the empty string if the setting is absent */
  static String text(String variable) {
    String property = System.getProperty(variable.toLowerCase(java.util.Locale.ROOT).replace('_', '.'));
    String value = property != null ? property : System.getenv(variable);
    return value == null ? "" : value.trim();
  }

  /** @throws IllegalArgumentException if the value is not a number of seconds */
  static long seconds(String variable, long whenUnset) {
    String text = text(variable);
    if (text.isEmpty()) return whenUnset;
    if (!text.matches("[0-9]{1,9}")) {
      throw new IllegalArgumentException(variable + " must be a whole number of seconds, got \"" + text + "\"");
    }
    return Long.parseLong(text);
  }
}
