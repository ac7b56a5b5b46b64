// The roles page: each role's dominant share, weight and quota.

import { useView } from "../api/history.ts";
import type { RowOf } from "../api/views.ts";
import { Link } from "../components/link.tsx";
import { ListHeader } from "../components/list-header.tsx";
import { heldText, Meter } from "../components/meter.tsx";
import { ErrorMessage, Loading } from "../components/status.tsx";
import {
  formatCount,
  formatMemory,
  formatNumber,
  formatPercent,
  formatResource,
  formatResourceName,
} from "../format.ts";
import { navigateTo, useUiLocation } from "../navigation.ts";

export type Role = RowOf<"roles">;

const ROLES_MAX = "200";
const BUILT_IN_ROLES = new Map([
  ["*", "default role"],
  ["-volumes", "reserves disk for named volumes"],
]);

export function RolesPage() {
  const uiLocation = useUiLocation();
  const { search = "" } = uiLocation.query;
  const { data, error } = useView("roles", {
    search,
    sort: "share",
    desc: "true",
    limit: ROLES_MAX,
  });
  return (
    <section>
      <ListHeader
        title="Roles"
        total={data?.total ?? null}
        label="Search roles"
        search={search}
        onSearch={(text) => navigateTo({ ...uiLocation, query: { search: text } }, { replace: true })}
      />
      <p className="intro">
        A role's dominant share is the largest fraction of any one resource that is allocated to it. Free
        resources are offered first to the role with the lowest weighted share.
      </p>
      <ErrorMessage error={error} />
      {data === null && <Loading error={error} />}
      <ul className="roles">
        {data?.rows.map((role) => (
          <RoleCard key={role.name} role={role} />
        ))}
      </ul>
      {data?.total === 0 && <p className="empty">No matching roles.</p>}
    </section>
  );
}

function RoleCard({ role }: { readonly role: Role }) {
  const { name, weight, share, weightedShare, resource, cpus, mem, quota, competing, frameworks } = role;
  const ofResource = resource === null ? "" : ` of cluster ${formatResourceName(resource)}`;
  const depth = name.split("/").length - 1;
  return (
    <li style={{ marginLeft: `${depth * 24}px` }}>
      <article className="role">
        <header>
          <h2>{name}</h2>
          {BUILT_IN_ROLES.has(name) && <span>{BUILT_IN_ROLES.get(name)}</span>}
          <span>
            weight <strong>{formatNumber(weight)}</strong>
          </span>
          <span>
            {formatCount(frameworks, "framework")}
            {competing > 0 && `, ${formatNumber(competing)} requesting offers`}
          </span>
          <Link page={`why/${encodeURIComponent(name)}`}>Explain offers</Link>
        </header>
        <div className="bar">
          <span className="bar-label">Share</span>
          <Meter label={`Share of ${name}: ${formatPercent(share)}${ofResource}`} parts={[share]} total={1} />
          <span className="bar-value">
            <strong>{formatPercent(share)}</strong>
            {ofResource}
            {weight !== 1 && ` (${formatPercent(weightedShare)} weighted)`}
          </span>
        </div>
        {quota.map((resourceQuota) => (
          <QuotaBar key={resourceQuota.name} quota={resourceQuota} />
        ))}
        <p className="muted">
          Allocated: {formatResource("cpus", cpus)}, {formatMemory(mem)}
        </p>
      </article>
    </li>
  );
}

/** The bar's full width is the limit; a line marks the guarantee. */
export function QuotaBar({
  quota,
  label = "Quota",
}: {
  readonly quota: Role["quota"][number];
  readonly label?: string;
}) {
  const { name, used, held = 0, guarantee, limit } = quota;
  const usage = `${formatResource(name, used)} allocated${heldText(held, (amount) => formatResource(name, amount))}`;
  const bounds = [
    ...(guarantee > 0 ? [`${formatResource(name, guarantee)} guaranteed`] : []),
    ...(limit === null ? [] : [`limit ${formatResource(name, limit)}`]),
  ].join(", ");
  return (
    <div className="bar">
      <span className="bar-label sentence">{label}</span>
      <Meter
        label={`${formatResourceName(name)}: ${usage}, ${bounds}`}
        parts={[used]}
        held={held}
        total={limit ?? Math.max(guarantee * 1.25, used + held)}
        mark={guarantee}
      />
      <span className="bar-value">
        {usage}; {bounds}
      </span>
    </div>
  );
}
