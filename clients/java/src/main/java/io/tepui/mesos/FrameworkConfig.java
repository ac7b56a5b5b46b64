package io.tepui.mesos;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.apache.mesos.Protos.FrameworkID;
import org.apache.mesos.Protos.FrameworkInfo;
import org.apache.mesos.scheduler.Protos.Call;
import org.apache.mesos.scheduler.Protos.OfferConstraints;

/** The framework's FrameworkInfo, suppressed roles and offer constraints, which are sent with every subscription. */
public final class FrameworkConfig {
  private FrameworkInfo info;
  private final Set<String> suppressed;
  private OfferConstraints constraints = OfferConstraints.getDefaultInstance();

  public FrameworkConfig(FrameworkInfo info, Collection<String> suppressedRoles) {
    this.info = complete(info);
    this.suppressed = new TreeSet<>(suppressedRoles);
  }

  /** Defaults the user and hostname to the current ones. */
  private static FrameworkInfo complete(FrameworkInfo info) {
    FrameworkInfo.Builder complete = info.toBuilder();
    if (info.getUser().isEmpty()) complete.setUser(System.getProperty("user.name"));
    if (info.getHostname().isEmpty()) complete.setHostname(hostname());
    return complete.build();
  }

  private static String hostname() {
    try {
      return InetAddress.getLocalHost().getHostName();
    } catch (UnknownHostException unknownHost) {
      return "localhost";
    }
  }

  synchronized Call subscribe() {
    Call.Builder call = Call.newBuilder().setType(Call.Type.SUBSCRIBE);
    if (!info.getId().getValue().isEmpty()) call.setFrameworkId(info.getId());
    return call.setSubscribe(Call.Subscribe.newBuilder()
        .setFrameworkInfo(info).addAllSuppressedRoles(suppressed).setOfferConstraints(constraints)).build();
  }

  synchronized Call.UpdateFramework update() {
    return Call.UpdateFramework.newBuilder()
        .setFrameworkInfo(info).addAllSuppressedRoles(suppressed).setOfferConstraints(constraints).build();
  }

  public synchronized FrameworkID id() {
    return info.getId();
  }

  synchronized void setId(FrameworkID id) {
    info = info.toBuilder().setId(id).build();
  }

  /** @param roles empty for all roles */
  public synchronized void suppress(Collection<String> roles) {
    suppressed.addAll(roles.isEmpty() ? roles() : roles);
  }

  /** @param roles empty for all roles */
  public synchronized void revive(Collection<String> roles) {
    suppressed.removeAll(roles.isEmpty() ? roles() : roles);
  }

  private List<String> roles() {
    for (FrameworkInfo.Capability each : info.getCapabilitiesList()) {
      if (each.getType() == FrameworkInfo.Capability.Type.MULTI_ROLE) return info.getRolesList();
    }
    return Collections.singletonList(info.getRole());
  }

  public synchronized boolean isPartitionAware() {
    for (FrameworkInfo.Capability each : info.getCapabilitiesList()) {
      if (each.getType() == FrameworkInfo.Capability.Type.PARTITION_AWARE) return true;
    }
    return false;
  }

  /** Retains the framework id. */
  public synchronized void replace(FrameworkInfo changed, Collection<String> suppressedRoles, OfferConstraints offerConstraints) {
    FrameworkInfo.Builder next = complete(changed).toBuilder();
    info = info.hasId() ? next.setId(info.getId()).build() : next.build();
    suppressed.clear();
    suppressed.addAll(suppressedRoles);
    constraints = offerConstraints;
  }
}
