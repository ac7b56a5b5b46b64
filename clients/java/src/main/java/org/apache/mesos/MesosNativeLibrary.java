package org.apache.mesos;

import java.util.Objects;

/** A compatibility stub: there is no native library to load. Frameworks use it to query the version of the Mesos API. */
public class MesosNativeLibrary {
  /** The version of the Mesos API that the drivers implement. */
  public static final String VERSION = "1.11.0";

  private MesosNativeLibrary() {}

  /** Does nothing. */
  public static void load() {}

  /** Does nothing. */
  public static void load(String libname) {}

  /** Returns the version of the Mesos API, 1.11.0. */
  public static Version version() {
    return new Version(1, 11, 0);
  }

  /** A version of the form major.minor.patch. */
  public static class Version implements Comparable<Version> {
    public final long major;
    public final long minor;
    public final long patch;

    /** @throws IllegalArgumentException if a number is negative */
    public Version(long major, long minor, long patch) {
      if (major < 0 || minor < 0 || patch < 0) throw new IllegalArgumentException("version numbers must not be negative");
      this.major = major;
      this.minor = minor;
      this.patch = patch;
    }

    /** Creates the version major.minor.0. */
    public Version(long major, long minor) {
      this(major, minor, 0);
    }

    /** Creates the version major.0.0. */
    public Version(long major) {
      this(major, 0, 0);
    }

    public boolean equals(Version other) {
      return other != null && compareTo(other) == 0;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Version && equals((Version) other);
    }

    @Override
    public int hashCode() {
      return Objects.hash(major, minor, patch);
    }

    @Override
    public int compareTo(Version other) {
      if (major != other.major) return Long.compare(major, other.major);
      return minor != other.minor ? Long.compare(minor, other.minor) : Long.compare(patch, other.patch);
    }

    public boolean before(Version other) {
      return compareTo(other) < 0;
    }

    public boolean after(Version other) {
      return compareTo(other) > 0;
    }

    @Override
    public String toString() {
      return major + "." + minor + "." + patch;
    }
  }
}
