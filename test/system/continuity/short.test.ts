// The upgrade from the previous release, and a few events. CI applies only those that threaten the isolation of namespaces,
// because cheaper tests cover restarts and restores.
// Guards: data and access.
import { PREVIOUS_RELEASE } from "../../support/old-version.ts";
import { IS_THOROUGH } from "../../support/thorough.ts";
import { defineScenario } from "./scenario.ts";

const recoveries = IS_THOROUGH ? (["kill everything", "restore a backup"] as const) : [];

defineScenario([...recoveries, "flush the firewall", "restore saved iptables rules"], PREVIOUS_RELEASE);
