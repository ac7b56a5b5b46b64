// The DNS names and addresses at which a service is reached.
import { dnsNameOf } from "../../../src/contract/cluster-network.ts";
import { formatAddress } from "../../../src/kernel/address.ts";
import { useView } from "../api/history.ts";
import { useIdentity } from "../api/identity.ts";
import { PropertyList } from "../components/property-list.tsx";
import { formatDateTime, formatNumber } from "../format.ts";
import type { Service } from "./types.ts";

const ADDRESSES_LISTED_MAX = 10;
const LABEL_CHARACTERS_MAX = 63;

export function ServiceAddresses({ service }: { readonly service: Service }) {
  const { dnsDomain } = useIdentity() ?? {};
  const namespaces = useView("namespaces", { namespace: "" }).data?.names;
  if (dnsDomain === undefined || namespaces === undefined) return null;
  const { virtualAddresses, instances, role } = service;
  const running = instances.filter(({ state }) => state === "running");
  const hasMesosDnsName = service.kind === "app" && !namespaces.includes(role.split("/")[0] ?? "");
  const rows = Object.entries({
    "HTTP hosts": service.hosts.map(({ name, expiresAt }) =>
      expiresAt === undefined ? name : `https://${name} (certificate until ${formatDateTime(expiresAt)})`,
    ),
    "DNS name": [
      ...virtualAddresses.flatMap(({ name }) => dnsNameOf(name, dnsDomain) ?? []),
      ...(hasMesosDnsName ? [`${mesosDnsLabel(service.id)}.marathon.${dnsDomain}`] : []),
    ],
    "Virtual address": virtualAddresses.map(({ address }) => address),
    "Host ports": running.flatMap(({ host, hostPorts }) =>
      hostPorts.map((port) => formatAddress({ host: host ?? "", port })),
    ),
    "Instance addresses": service.hasNamedNetwork ? running.flatMap(({ ip }) => ip ?? []) : [],
  }).filter(([, values]) => values.length > 0);
  return (
    <article className="wide" aria-label="Addresses">
      <h2>Addresses</h2>
      {rows.length === 0 ? (
        <p className="muted">No instance has an address on the cluster network or a host port.</p>
      ) : (
        <PropertyList items={rows.map(([name, values]) => [name, <Values key={name} values={values} />])} />
      )}
    </article>
  );
}

/** `front-web` for the app `/web/front`. */
function mesosDnsLabel(id: string): string {
  const label = id.slice(1).split("/").reverse().join("-").replaceAll(".", "-");
  return label.slice(0, LABEL_CHARACTERS_MAX).replace(/-+$/, "");
}

function Values({ values }: { readonly values: readonly string[] }) {
  const omitted = values.length - ADDRESSES_LISTED_MAX;
  return (
    <span className="addresses">
      {values.slice(0, ADDRESSES_LISTED_MAX).map((value) => (
        <code key={value}>{value}</code>
      ))}
      {omitted > 0 && <span>and {formatNumber(omitted)} more</span>}
    </span>
  );
}
