// The responses of the history API's service views.
import type { ServiceDetail } from "../../../src/history/views/services.ts";

export type { ServiceRow } from "../../../src/history/views/services.ts";
export type Service = ServiceDetail;
export type Canaries = NonNullable<Service["canaries"]>;
export type Deployment = Service["deployments"][number];
