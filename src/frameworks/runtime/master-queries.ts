// One-off requests from a built-in framework to the masters.
import { headersOf, type Identity, trustOf } from "../sdk/identity.ts";
import { STORE_PATIENCE_MS } from "../sdk/limits.ts";
import type { Outside } from "../sdk/outside.ts";
import { StoreLink } from "../sdk/store-link.ts";

const CAN_I = { method: "POST", path: "/tepui/v1/can-i", body: '{"words":["run_tasks"]}' } as const;
const STORES = { method: "GET", path: "/tepui/v1/stores" } as const;

/** The principal of this process; undefined if authentication is off. @throws Error if the masters reject the credential */
export async function fetchPrincipal(
  masters: readonly string[],
  outside: Outside,
  identity: Identity = {},
): Promise<string | undefined> {
  const { status, text } = await query(masters, outside, identity, CAN_I);
  if (status !== 200) throw new Error(`the masters responded with ${status} ${text}`);
  return (JSON.parse(text) as { readonly name: string | null }).name ?? undefined;
}

/** Whether tasks may refer to secrets: false while any master runs an older release. @throws Error if no master responds */
export async function resolvesSecrets(masters: readonly string[], outside: Outside): Promise<boolean> {
  const { status, text } = await query(masters, outside, {}, STORES);
  return (
    status === 200 && (JSON.parse(text) as { readonly resolvesSecrets?: boolean }).resolvesSecrets === true
  );
}

async function query(
  masters: readonly string[],
  outside: Outside,
  identity: Identity,
  request: typeof CAN_I | typeof STORES,
): ReturnType<StoreLink["askText"]> {
  const transport = outside.connect(trustOf(identity));
  try {
    const headers = headersOf(identity);
    const link = new StoreLink({ masters, headers, transport, outside, patienceMs: STORE_PATIENCE_MS });
    return await link.askText(request);
  } finally {
    transport.close();
  }
}
