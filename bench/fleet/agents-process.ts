// Hosts the emulated agents, so that they do not delay the framework's event loop or share its limit on open files.
import { type FleetCounts, startFleet } from "./agents.ts";
import { createDialer, type Transport } from "./dialer.ts";
import { now } from "./progress.ts";

export interface FleetPlan {
  readonly masters: readonly string[];
  readonly agents: number;
  readonly transport: Transport;
}

/** The response to every message from the parent. Times are milliseconds on the machine's monotonic clock. */
export interface FleetStatus extends FleetCounts {
  registrations: number;
  lastRegistrationAt: number;
  lastLaunchAt: number;
}

const { masters, agents, transport } = JSON.parse(process.argv[2] ?? "") as FleetPlan;
const status: FleetStatus = {
  launched: 0,
  running: 0,
  registrations: 0,
  lastRegistrationAt: 0,
  lastLaunchAt: 0,
};

process.on("disconnect", () => process.exit());
process.on("message", () => process.send?.(status));
await startFleet(masters, agents, status, {
  network: createDialer(transport),
  skipsStarting: true,
  onRegistered() {
    status.registrations++;
    status.lastRegistrationAt = now();
  },
  onLaunch() {
    status.lastLaunchAt = now();
  },
});
