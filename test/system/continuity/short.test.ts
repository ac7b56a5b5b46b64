// The events that CI can afford.
import { defineScenario } from "./scenario.ts";

defineScenario(
  ["kill everything", "restore a backup", "flush the firewall", "restore saved iptables rules"],
  false,
);
