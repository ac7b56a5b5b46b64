// Validates the access to Ceph that an admin gives, and decrypts its key for agents.
import { err, ok, type Result } from "../../kernel/result.ts";
import { CEPH_NOT_CONFIGURED, type CephAccess, protocolOf } from "../../kernel/volumes/rbd.ts";
import type { CephConfig } from "../../state/named-volumes/types.ts";
import type { ParsedBody } from "../routes/index.ts";
import type { SecretBox } from "../store/secrets.ts";

/** It has no slash, so it is the location of no other secret. */
export const CEPH_SECRET_LOCATION = "Ceph key";

export function parseCephAccess({
  monitors,
  pool,
  user,
  key,
  isEncrypted,
}: ParsedBody<"PUT /tepui/v1/ceph">): Result<CephAccess & { readonly pool: string }, string> {
  if (!monitors || !pool || !user || !key)
    return err('The body must have "monitors", "pool", "user" and "key"');
  if (!isEncrypted) return ok({ monitors, pool, user, key });
  // Keep only the monitors of protocol 2, or Ceph's programs would fall back to the unencrypted protocol 1.
  const secure = monitors
    .filter((each) => protocolOf(each) !== 1)
    .map((each) => (/:\d+$/.test(each) ? each : `${each}:3300`));
  return secure.length > 0 && secure.every((each) => protocolOf(each) === 2)
    ? ok({ monitors: secure, pool, user, key, isEncrypted })
    : err('Encryption needs protocol 2: give each monitor no port, the port 3300, or the prefix "v2:"');
}

/** A string says why there is no access. */
export function openCephAccess(config: CephConfig | null, box: SecretBox | null): CephAccess | string {
  if (config === null) return CEPH_NOT_CONFIGURED;
  const key = box?.open(config.sealed, CEPH_SECRET_LOCATION) ?? null;
  return key === null
    ? "The Ceph key cannot be decrypted: the master has a different --store-key, or none"
    : { monitors: config.monitors, user: config.user, key, ...(config.isEncrypted && { isEncrypted: true }) };
}
