// Asks the masters whether tasks may refer to secrets.
import { headersOf, trustOf } from "../../sdk/identity.ts";
import { STORE_PATIENCE_MS } from "../../sdk/limits.ts";
import type { Outside } from "../../sdk/outside.ts";
import { StoreLink } from "../../sdk/store-link.ts";

/** False while the cluster has a master of an older release. @throws Error if no master responds */
export async function resolvesSecrets(masters: readonly string[], outside: Outside): Promise<boolean> {
  const transport = outside.connect(trustOf({}));
  try {
    const link = new StoreLink({
      masters,
      headers: headersOf({}),
      transport,
      outside,
      patienceMs: STORE_PATIENCE_MS,
    });
    const { status, text } = await link.askText({ method: "GET", path: "/tepui/v1/stores" });
    return (
      status === 200 && (JSON.parse(text) as { readonly resolvesSecrets?: boolean }).resolvesSecrets === true
    );
  } finally {
    transport.close();
  }
}
