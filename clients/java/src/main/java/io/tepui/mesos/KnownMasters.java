package io.tepui.mesos;

import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The configured addresses and the members that the masters report. With those, one configured master is enough for a failover. */
final class KnownMasters {
  /** A request with this header gets the members in a response header of the same name, and the term in another. */
  static final String HEADER = "tepui-masters";

  private final List<Address> configured;
  private volatile List<Address> members = Collections.emptyList();
  // Accessed only by the event reader thread.
  private Address silent;
  private long silentUntilMs;
  private int next;

  KnownMasters(List<Address> configured) {
    this.configured = configured;
  }

  /** The members once they are known, because a configured address may be another name of one of them. */
  List<Address> current() {
    List<Address> reported = members;
    return reported.isEmpty() ? configured : reported;
  }

  /** The addresses to try in turn. */
  List<Address> candidates() {
    Set<Address> all = new LinkedHashSet<>(configured);
    all.addAll(members);
    if (all.size() > 1 && Clock.nowMs() < silentUntilMs) all.remove(silent);
    return new ArrayList<>(all);
  }

  Address nextCandidate() {
    List<Address> all = candidates();
    return all.get(Math.floorMod(next++, all.size()));
  }

  /** Skips a master for a while. If it is elected, the others redirect to it. */
  void avoid(Address master) {
    silent = master;
    silentUntilMs = Clock.nowMs() + Limits.SILENT_MASTER_MS;
  }

  void learn(Response response, Address from) {
    String header = response.header(HEADER);
    if (header == null) return;
    List<Address> reported = new ArrayList<>();
    for (String each : header.split(",")) {
      try {
        Address member = Address.read(each, Masters.PORT);
        if (reported.size() < Limits.MEMBERS && (!isLocal(member) || isLocal(from))) reported.add(member);
      } catch (IllegalArgumentException invalid) {
        // The other members are still useful.
      }
    }
    if (!reported.isEmpty()) members = reported;
  }

  /** Whether the address means something else on another machine. */
  private static boolean isLocal(Address address) {
    return address.host.matches("localhost|127\\.[\\d.]+|0\\.0\\.0\\.0|::1?");
  }
}
