// The master's offer flags as options of `tepui whatif`, where they override the recorded settings.
import { readHosts } from "../../../host/config/whitelist.ts";
import type { Policy } from "../../../state/policy.ts";
import { parseBoolean } from "../../flags/setting-values.ts";
import type { Setting } from "../../flags/settings.ts";
import { type OfferFlags, offerSettings, policyOverrides } from "../daemons/offer-settings.ts";

export type PolicyFlags = Partial<OfferFlags>;

/** These flags apply only to requests, and the frameworks in a log have already been admitted. */
const EXCLUDED_FLAGS = /^--(offer-constraints-|roles )/;

/** Without the flag, a replay uses the recorded value. */
const OPTIONAL_BOOLEAN = { flags: "--preemption [boolean]", parse: parseBoolean };

export const policySettings: readonly Setting[] = offerSettings
  .filter(({ flags }) => !EXCLUDED_FLAGS.test(flags))
  .map(
    (setting): Setting => (setting.flags === "--preemption" ? { ...setting, ...OPTIONAL_BOOLEAN } : setting),
  )
  .map(({ default: _standard, defaultText: _text, ...rest }) => ({
    ...rest,
    description: `${rest.description}${rest.flags.startsWith("--whitelist") ? '; "" for all agents' : ""} (default: as recorded)`,
  }));

/** @throws Error if the whitelist file cannot be read */
export async function loadPolicyOverrides(flags: PolicyFlags): Promise<Partial<Policy>> {
  const { whitelist } = flags;
  const settings = policyOverrides(flags);
  if (whitelist === undefined) return settings;
  return { ...settings, whitelist: whitelist === "" ? null : await readHosts(whitelist) };
}
