// The upgrade from the previous release, and the events that threaten data or the isolation of namespaces.
// Guards: data and access.
import { PREVIOUS_RELEASE } from "../../support/old-version.ts";
import { defineScenario } from "./scenario.ts";

defineScenario(
  ["kill everything", "restore a backup", "flush the firewall", "restore saved iptables rules"],
  PREVIOUS_RELEASE,
);
