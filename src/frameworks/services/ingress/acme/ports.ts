// What the ACME tasks need from their process.
import type { Logger } from "../../../../kernel/ports.ts";
import type { PlatformClock } from "../../../sdk/index.ts";
import type { Issuer } from "../http/acme.ts";
import type { HostProbe } from "./host-probe.ts";

export interface AcmePorts {
  readonly issuer: Issuer;
  readonly probe: HostProbe;
  readonly clock: PlatformClock;
  readonly logger: Logger;
}
