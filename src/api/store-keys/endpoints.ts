// /tepui/v1/store-keys: GET reports the keys of all masters, and POST re-encrypts the secrets with the newest key.
// /tepui/v1/store-key-ids is how the leader asks another master.

import type { ReencryptionResult } from "../../contract/calls/store-keys.ts";
import type { Trust } from "../../http/client.ts";
import type { MemberView } from "../../master/members.ts";
import { confirmReply, replyToOutcome } from "../context.ts";
import type { Handler } from "../endpoints/request.ts";
import { empty, text, typedJson } from "../http/reply.ts";
import { REENCRYPTED_AT_ONCE_MAX, REENCRYPTION_REQUEST_MS, STORE_KEYS_TIMEOUT_MS } from "../limits.ts";
import { sendUpstream } from "../proxy/relay.ts";
import { encryptedValues } from "./encrypted-values.ts";
import type { HeldKeys } from "./store-keys.ts";

/** Public, because a joining master does not know the leader yet. An id is 32 bits of a hash of the key. */
export const getStoreKeyIds: Handler<"GET /tepui/v1/store-key-ids"> = ({ master, secrets }) =>
  typedJson({ self: master.status().self, keys: secrets?.keyIds() ?? [] });

export async function fetchStoreKeyIds(
  { id, apiAddress: address }: Pick<MemberView, "id" | "apiAddress">,
  trust: Trust | null,
): Promise<HeldKeys> {
  if (address === "") return "unsupported";
  const response = await sendUpstream(
    { name: `master ${id}`, address, trust },
    { method: "GET", path: "/tepui/v1/store-key-ids", body: "", headers: {} },
    AbortSignal.timeout(STORE_KEYS_TIMEOUT_MS),
  );
  if ("body" in response) return "unreachable";
  try {
    const body = Buffer.concat(await response.toArray()).toString();
    const { self, keys } = JSON.parse(body);
    return self === id && Array.isArray(keys) ? keys.map(String) : "unreachable";
  } catch {
    return "unreachable";
  }
}

export const getStoreKeys: Handler<"GET /tepui/v1/store-keys"> = async (context, { target }) => {
  return await confirmReply(context, typedJson(await context.storeKeys.inspect()), target);
};

export const reencryptSecrets: Handler<"POST /tepui/v1/store-keys"> = async (context, { target }) => {
  const { master, secrets, storeKeys, clock } = context;
  if (secrets === null) return text(409, "The leader has no --store-key");
  // Just after the files were replaced, all masters would still agree on the old key, and nothing would be re-encrypted.
  await secrets.reload?.();
  const { preferred, masters } = await storeKeys.inspect();
  const behind = masters.filter(({ keys }) => keys?.[0] !== preferred);
  if (behind.length > 0) {
    const reasons = behind.map(
      ({ id, keys }) => `${id} ${keys === null ? "does not respond" : "has another"}`,
    );
    return text(409, `Every master needs ${preferred} as its first store key, but ${reasons.join(" and ")}`);
  }
  const outdated = [...encryptedValues(master.state())].filter(({ keyId }) => keyId !== preferred);
  const deadline = clock.monotonicMs() + REENCRYPTION_REQUEST_MS;
  const unreadable: string[] = [];
  let reencrypted = 0;
  for (let at = 0; at < outdated.length && clock.monotonicMs() < deadline; at += REENCRYPTED_AT_ONCE_MAX) {
    const submitted = outdated.slice(at, at + REENCRYPTED_AT_ONCE_MAX).flatMap(({ place, reencrypt }) => {
      const secret = reencrypt(secrets);
      if (secret === null && unreadable.length < REENCRYPTED_AT_ONCE_MAX) unreadable.push(place);
      return secret === null ? [] : master.submit({ kind: "reencrypt-secret", secret });
    });
    const failed = (await Promise.all(submitted)).find(({ kind }) => kind !== "done");
    if (failed !== undefined) return await replyToOutcome(context, failed, empty(200), target);
    reencrypted += submitted.length;
  }
  const result: ReencryptionResult = { ...(await storeKeys.inspect()), reencrypted, unreadable };
  return await confirmReply(context, typedJson(result), target);
};
