// Validates the body of `POST /networks/create`.
import { EngineError } from "../http/errors.ts";
import { Fields } from "./fields.ts";
import { isBuiltIn, type NetworkRequest } from "./model.ts";

const BRIDGE_OPTION = "com.docker.network.bridge.";
const IS_TRUE = /^(1|t|true)$/i;

/** The options that restrict traffic, and their values that do not. Ignoring another value would expose containers. */
const RESTRICTIONS: ReadonlyMap<string, RegExp | null> = new Map([
  ["encrypted", null],
  [`${BRIDGE_OPTION}enable_icc`, IS_TRUE],
  [`${BRIDGE_OPTION}enable_ip_masquerade`, IS_TRUE],
  [`${BRIDGE_OPTION}host_binding_ipv4`, /^0\.0\.0\.0$/],
]);

export function parseNetworkRequest(body: unknown, warn: (warning: string) => void): NetworkRequest {
  const fields = new Fields(body);
  const name = fields.text("Name");
  if (name.trim() === "") throw new EngineError(400, `invalid name: ${name}`);
  if (isBuiltIn({ name }) || name === "default")
    throw new EngineError(403, `operation is not permitted on predefined ${name} network `);
  fields.refuse("EnableIPv6", "the cluster network has only IPv4 addresses");
  fields.refuse("Ingress", "the hosts of the API forward published ports");
  for (const each of ["ConfigOnly", "ConfigFrom"]) fields.refuse(each, "all networks have one configuration");
  checkIpam(fields.object("IPAM"), warn);
  const driver = driverOf(fields.text("Driver") || "bridge");
  const scope = fields.text("Scope") || (driver === "overlay" ? "swarm" : "local");
  if (scope !== "local" && scope !== "swarm") throw new EngineError(400, "Scope must be local or swarm");
  const options = fields.textMap("Options");
  for (const [key, value] of Object.entries(options)) checkOption(key, value, warn);
  return {
    name,
    driver,
    scope,
    isInternal: fields.boolean("Internal"),
    isAttachable: fields.boolean("Attachable"),
    options,
    labels: fields.textMap("Labels"),
  };
}

function driverOf(driver: string): "bridge" | "overlay" {
  if (driver === "bridge" || driver === "overlay") return driver;
  if (driver === "host" || driver === "null")
    throw new EngineError(403, `only one instance of "${driver}" network is allowed`);
  if (driver === "macvlan" || driver === "ipvlan")
    throw new EngineError(400, `Driver ${driver} is not supported: use bridge or overlay`);
  throw new EngineError(404, `plugin "${driver}" not found`);
}

function checkIpam(ipam: Fields, warn: (warning: string) => void): void {
  const reason = "containers get their addresses from the range of the cluster network";
  if (ipam.text("Driver") !== "default") ipam.refuse("Driver", reason);
  ipam.refuse("Options", reason);
  if (!Array.isArray(ipam.get("Config") ?? []))
    throw new EngineError(400, "invalid JSON: IPAM.Config must be a list");
  if (ipam.isSet("Config")) warn(`IPAM.Config has no effect: ${reason}`);
}

function checkOption(key: string, value: string, warn: (warning: string) => void): void {
  const allowed = RESTRICTIONS.get(key);
  if (allowed === undefined) warn(`The option ${key} has no effect: all networks share one device`);
  else if (allowed?.test(value.trim()) !== true)
    throw new EngineError(400, `The option ${key}${value === "" ? "" : `=${value}`} is not supported`);
}
