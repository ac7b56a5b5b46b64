// The flags shared by the commands that call the masters or the services API.

import { DEFAULT_PORTS } from "../../kernel/address.ts";
import { mastersSetting, parseClientAddress } from "./common-settings.ts";
import type { NamespaceFlags } from "./namespace-scope.ts";
import { type FlagsOf, type Setting, wholeNumber } from "./settings.ts";

export const jsonSetting = {
  flags: "--json",
  description: "print the result as JSON",
} as const satisfies Setting;

export const operatorSettings = [
  mastersSetting,
  jsonSetting,
  {
    flags: "--timeout <seconds>",
    description: "how long to wait for a leader",
    default: 10,
    parse: wholeNumber(1, 1_000_000),
  },
] as const satisfies readonly Setting[];

/** For a command that has no JSON output. */
export const plainSettings = operatorSettings.filter((each) => each !== jsonSetting);

export type OperatorFlags = FlagsOf<typeof operatorSettings>;

export const servicesSetting = {
  flags: "--services <host:port>",
  description:
    "address of the services API (default port 8080; tepui setup uses 5059); separate several with commas",
  defaultText: "discovered through the masters",
  separator: ",",
  allowsHttps: true,
  parse: (text) => parseClientAddress(text, DEFAULT_PORTS.services),
} as const satisfies Setting;

export const serviceSettings = [servicesSetting, mastersSetting] as const satisfies readonly Setting[];

export interface ServiceFlags extends NamespaceFlags {
  readonly services?: readonly string[];
  readonly master: readonly string[];
  readonly json?: boolean;
}
