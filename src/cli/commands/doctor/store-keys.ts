// Checks that every master can decrypt the cluster's secrets.
import type { StoreKeysView } from "../../../contract/calls/store-keys.ts";
import { type Finding, finding, listNames, orOk } from "../../../host/doctor/finding.ts";
import type { Result } from "../../../kernel/result.ts";

const COPY = "Copy the complete --store-key file to every master. They reload it within five seconds.";

/** @param response of GET /tepui/v1/store-keys */
export function checkStoreKeys(response: Result<string, string>): readonly Finding[] {
  if (!response.ok)
    return [finding("store-keys", "skipped", `cannot read the store keys: ${response.error}`)];
  const { masters, used } = JSON.parse(response.value) as StoreKeysView;
  const findings = used.flatMap(({ id: key, values }) => {
    const lacking = masters.filter(({ missing }) => missing.includes(key)).map(({ id }) => id);
    const message = `the store key ${key} is missing on ${listNames(lacking)}; secrets that need it: ${values}`;
    const fix = `${COPY} After a restore, add the keys from the time of the backup as further lines.`;
    return lacking.length === 0 ? [] : finding("store-keys", "failure", message, { fix });
  });
  const known = masters.flatMap(({ id, keys }) => (keys === null ? [] : { id, first: keys[0] ?? "none" }));
  if (findings.length === 0 && new Set(known.map(({ first }) => first)).size > 1) {
    const firsts = listNames(known.map(({ id, first }) => `${first} on ${id}`));
    findings.push(finding("store-keys", "warning", `the first store keys differ: ${firsts}`, { fix: COPY }));
  }
  const message = `the secrets can be decrypted by ${listNames(known.map(({ id }) => id))}`;
  return orOk(findings, "store-keys", used.length === 0 ? "no secrets are stored" : message);
}
