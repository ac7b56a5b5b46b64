// The flags shared by the commands that call the masters or the services API.

import { DEFAULT_PORTS } from "../../kernel/address.ts";
import { mastersSetting, parseClientAddress } from "./common-settings.ts";
import type { NamespaceFlags } from "./namespace-scope.ts";
import { type Setting, wholeNumber } from "./settings.ts";

export const jsonSetting: Setting = { flags: "--json", description: "print the result as JSON" };

export const operatorSettings: readonly Setting[] = [
  mastersSetting,
  jsonSetting,
  {
    flags: "--timeout <seconds>",
    description: "how long to wait for a leader",
    default: 10,
    parse: wholeNumber(1, 1_000_000),
  },
];

export interface OperatorFlags {
  readonly master: readonly string[];
  readonly json?: boolean;
  readonly timeout: number;
}

export const servicesSetting: Setting = {
  flags: "--services <host:port>",
  description:
    "address of the services API (default port 8080; tepui setup uses 5059); separate several with commas",
  defaultText: "discovered through the masters",
  separator: ",",
  allowsHttps: true,
  parse: (text) => parseClientAddress(text, DEFAULT_PORTS.services),
};

export const serviceSettings: readonly Setting[] = [servicesSetting, mastersSetting];

export interface ServiceFlags extends NamespaceFlags {
  readonly services?: readonly string[];
  readonly master: readonly string[];
  readonly json?: boolean;
}
