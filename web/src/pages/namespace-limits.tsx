// A namespace's quota, and its use of each limit.
import { limitName, MAXIMA, MAXIMUM_NAMES, type MaximumName, maximumOf } from "../../../src/access/maxima.ts";
import { defaultTimeLimit, describeTimeLimits } from "../../../src/access/time-limits.ts";
import type { NamespaceInfo } from "../../../src/contract/namespace-listing.ts";
import { useView } from "../api/history.ts";
import { Meter } from "../components/meter.tsx";
import { formatMemory, formatNumber, formatResource, formatResourceName } from "../format.ts";
import { QuotaBar } from "./roles.tsx";

export function NamespaceQuota({ name }: { readonly name: string }) {
  const { data } = useView("roles", { name, namespace: "" });
  if (data === null) return null;
  const { quota = [], cpus = 0, mem = 0 } = data.rows[0] ?? {};
  const unlimited = Object.entries({ cpus, mem })
    .filter(([resource]) => !quota.some((each) => each.name === resource))
    .map(([resource, used]) => formatResource(resource, used));
  return (
    <>
      {quota.map((each) => (
        <QuotaBar key={each.name} quota={each} label={formatResourceName(each.name)} />
      ))}
      {unlimited.length > 0 && <p className="muted">Allocated without a quota: {unlimited.join(", ")}</p>}
    </>
  );
}

export function NamespaceLimits({ namespace: { policy, used } }: { readonly namespace: NamespaceInfo }) {
  return (
    <article className="wide">
      <h2>Limits</h2>
      <dl className="limits">
        {MAXIMUM_NAMES.map((name) => (
          <Limit key={name} name={name} maximum={maximumOf(policy.max, name)} used={used?.[name]} />
        ))}
      </dl>
      {defaultTimeLimit(policy) !== undefined && (
        <p>Time limit of batch tasks: {describeTimeLimits(policy)}</p>
      )}
      <p className="muted">For a limit per agent, the use is the highest on any agent.</p>
    </article>
  );
}

interface LimitProps {
  readonly name: MaximumName;
  readonly maximum: number | undefined;
  /** Undefined if the use is not tracked. */
  readonly used: number | undefined;
}

function Limit({ name, maximum, used }: LimitProps) {
  const hasMeter = maximum !== undefined && used !== undefined;
  const isReached = hasMeter && used > 0 && used >= maximum;
  const text = describeLimit({ name, maximum, used }) + (isReached ? " (reached)" : "");
  return (
    <div>
      <dt>{limitName(name)}</dt>
      <dd className={isReached ? "reached" : undefined}>
        {hasMeter ? <Meter label={`${limitName(name)}: ${text}`} parts={[used]} total={maximum} /> : <span />}
        <span>{text}</span>
      </dd>
    </div>
  );
}

function describeLimit({ name, maximum, used }: LimitProps): string {
  const { isMegabytes, isPercent, per } = MAXIMA[name];
  const format = isMegabytes ? formatMemory : (value: number) => formatNumber(value) + (isPercent ? "%" : "");
  if (maximum === undefined) return used === undefined ? "no limit" : `${format(used)}, no limit`;
  const limit = `${format(maximum)}${per === undefined ? "" : ` per ${per}`}`;
  return used === undefined ? `up to ${limit}` : `${format(used)} of ${limit}`;
}
