// Validates the body of `POST /networks/create`.
import type { NetworkListing } from "../../../contract/network-listing.ts";
import {
  flag,
  honored,
  keepingZero,
  listOf,
  objectOf,
  refused,
  text,
  textMap,
  type Warn,
} from "../containers/request/decode.ts";
import { EngineError, invalid } from "../http/errors.ts";
import { isBuiltIn, type NetworkRequest } from "./model.ts";
import { type IpamConfig, parseSubnet } from "./subnets.ts";

const ADDRESSES = "Tepui assigns the addresses itself";
const ONE_CONFIGURATION = "all networks have the same configuration";

const NETWORK = objectOf({
  Name: honored(text),
  // Names are always unique.
  CheckDuplicate: honored(flag),
  Driver: honored(text),
  Scope: honored(text),
  Internal: honored(flag),
  // Containers can join every network.
  Attachable: honored(flag),
  Ingress: refused(flag, "the hosts of the API forward published ports"),
  ConfigOnly: refused(flag, ONE_CONFIGURATION),
  ConfigFrom: refused(objectOf({ Network: honored(text) }), ONE_CONFIGURATION),
  EnableIPv4: refused(keepingZero(flag), "the cluster network has only IPv4 addresses", true),
  EnableIPv6: refused(flag, "the cluster network has only IPv4 addresses"),
  IPAM: honored(
    objectOf({
      Driver: refused(text, ADDRESSES, "default"),
      Options: refused(textMap, ADDRESSES),
      Config: honored(
        listOf(
          objectOf({
            Subnet: honored(text),
            IPRange: honored(text),
            Gateway: honored(text),
            AuxiliaryAddresses: honored(textMap),
          }),
        ),
      ),
    }),
  ),
  Options: honored(textMap),
  Labels: honored(textMap),
});

interface Body {
  readonly Name?: string;
  readonly Driver?: string;
  readonly Scope?: string;
  readonly Internal?: boolean;
  readonly Attachable?: boolean;
  readonly IPAM?: { readonly Config?: readonly IpamConfig[] };
  readonly Options?: Readonly<Record<string, string>>;
  readonly Labels?: Readonly<Record<string, string>>;
}

const BRIDGE_OPTION = "com.docker.network.bridge.";
const ENCRYPTED = "encrypted";
const IS_TRUE = /^(1|t|true)$/i;

/** The options that restrict traffic, and their values that do not. Ignoring another value would expose containers. */
const RESTRICTIONS: ReadonlyMap<string, RegExp> = new Map([
  [`${BRIDGE_OPTION}enable_icc`, IS_TRUE],
  [`${BRIDGE_OPTION}enable_ip_masquerade`, IS_TRUE],
  [`${BRIDGE_OPTION}host_binding_ipv4`, /^0\.0\.0\.0$/],
]);

export function parseNetworkRequest(json: unknown, warn: Warn): NetworkRequest {
  const body = NETWORK.decode(json, "", warn) as Body;
  const { Name: name = "", Options: options = {}, Labels: labels = {} } = body;
  if (name.trim() === "") throw invalid(`invalid name: ${name}`);
  if (isBuiltIn({ name }) || name === "default")
    throw new EngineError(403, `operation is not permitted on predefined ${name} network `);
  const driver = driverOf(body.Driver ?? "bridge");
  const scope = body.Scope ?? (driver === "overlay" ? "swarm" : "local");
  if (scope !== "local" && scope !== "swarm") throw invalid("Scope must be local or swarm");
  for (const [key, value] of Object.entries(options)) checkOption(key, value, warn);
  const isInternal = body.Internal === true;
  const isAttachable = body.Attachable === true;
  const ipam = body.IPAM?.Config?.filter((each) => Object.keys(each).length > 0) ?? [];
  const subnet = parseSubnet(ipam, warn);
  if (subnet !== undefined && scope === "swarm")
    warn(
      `The subnet ${subnet.cidr} applies only to containers: the tasks of services have addresses of the cluster network`,
    );
  return {
    name,
    driver,
    scope,
    isInternal,
    isAttachable,
    options,
    labels,
    ...(subnet && { subnet }),
    ...(ipam.length > 0 && { ipam }),
  };
}

/** Like dockerd, it ignores the option's value. */
export function checkEncryption(
  { options }: NetworkRequest,
  { isEncrypted }: Pick<NetworkListing, "isEncrypted">,
): void {
  if (ENCRYPTED in options && isEncrypted !== true)
    throw invalid(
      `The option ${ENCRYPTED} needs an encrypted cluster network: ask an operator to run tepui network encryption on`,
    );
}

function driverOf(driver: string): "bridge" | "overlay" {
  if (driver === "bridge" || driver === "overlay") return driver;
  if (driver === "host" || driver === "null")
    throw new EngineError(403, `only one instance of "${driver}" network is allowed`);
  if (driver === "macvlan" || driver === "ipvlan")
    throw invalid(`Driver ${driver} is not supported: use bridge or overlay`);
  throw new EngineError(404, `plugin "${driver}" not found`);
}

function checkOption(key: string, value: string, warn: Warn): void {
  if (key === ENCRYPTED) return;
  const allowed = RESTRICTIONS.get(key);
  if (allowed === undefined) warn(`The option ${key} is ignored: ${ONE_CONFIGURATION}`);
  else if (!allowed.test(value.trim()))
    throw invalid(`The option ${key}${value === "" ? "" : `=${value}`} is not supported`);
}
