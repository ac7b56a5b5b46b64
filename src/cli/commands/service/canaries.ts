// Reads the canaries of services, and converts the canary flags to labels.

import type { CanaryStatus } from "../../../frameworks/services/canary-status.ts";
import { withoutCanaryLabels } from "../../../frameworks/services/core/canary-policy.ts";
import { CANARY_LABEL, PROMOTE_AFTER_LABEL } from "../../../frameworks/services/core/settings/labels.ts";
import type { ServicesClient } from "../../client/services.ts";

export interface CanaryFlags {
  readonly canary?: number;
  /** Seconds. */
  readonly promoteAfter?: number;
}

type Labels = Readonly<Record<string, string>>;

export async function fetchCanaries(client: ServicesClient): Promise<readonly CanaryStatus[]> {
  return (await client.get("/v2/canaries")).canaries;
}

export async function fetchCanariesOf(client: ServicesClient, id: string): Promise<CanaryStatus | undefined> {
  return (await fetchCanaries(client)).find(({ service }) => service === id);
}

/** `--canary` replaces both labels, so that an earlier `--promote-after` promotes nothing. Undefined without the flags. */
export function withCanaryLabels(labels: Labels, { canary, promoteAfter }: CanaryFlags): Labels | undefined {
  if (canary === undefined && promoteAfter === undefined) return undefined;
  const count = canary ?? labels[CANARY_LABEL];
  return {
    ...withoutCanaryLabels(labels),
    ...(count ? { [CANARY_LABEL]: String(count) } : {}),
    ...(promoteAfter ? { [PROMOTE_AFTER_LABEL]: String(promoteAfter) } : {}),
  };
}
