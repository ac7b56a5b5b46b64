// The masters with their role, replication lag, disk and version, and the credentials that expire soon.
import { Meter } from "../components/meter.tsx";
import { ErrorMessage, Loading, StateLabel } from "../components/status.tsx";
import { formatBytes, formatDateTime, formatNumber } from "../format.ts";
import { toUrl, useUiLocation } from "../navigation.ts";
import { isRecording } from "../recording.ts";
import { masterProblems } from "./master-problems.ts";
import { uiAddress } from "./master-status.ts";
import type { Master, MasterStatuses, Masters } from "./masters.ts";
import { ProblemList } from "./problems.tsx";
import { useMasters, useSelectedTime } from "./use-masters.ts";

const NO_VALUE = <span className="muted">–</span>;

export function MastersPage() {
  const isLive = useUiLocation().at === "";
  const now = useSelectedTime();
  const { masters, statuses, error } = useMasters();
  if (masters === null) return <Loading error={error} />;
  const { leader, all, expiries } = masters;
  const problems = masterProblems(masters, now);
  return (
    <section className="masters">
      <header className="page-header">
        <h1>Masters</h1>
        <span className="muted">
          {leader === null ? "No leader" : `Leader: ${leader.id} (term ${leader.term})`}
        </span>
      </header>
      <ErrorMessage error={error} />
      {problems.length > 0 && (
        <article className="problems" aria-label="Problems">
          <ProblemList problems={problems} />
        </article>
      )}
      {all.map(({ id, status }) =>
        status?.impediment ? (
          <p className="notice" key={id}>
            Master {id} cannot become the leader: {status.impediment}.
          </p>
        ) : null,
      )}
      <div className="master-cards">
        {all.map((master) => (
          <MasterCard key={master.id} master={master} statuses={statuses} isLive={isLive} />
        ))}
      </div>
      {!isLive && (
        <p className="muted">
          The log records elections and lasting problems. Exact lag, free space and versions are shown only
          live.
          {isRecording() && " A recording names the followers only while a master has a problem."}
        </p>
      )}
      {expiries.length > 0 && <Expiries expiries={expiries} />}
    </section>
  );
}

interface MasterCardProps {
  readonly master: Master;
  readonly statuses: MasterStatuses;
  readonly isLive: boolean;
}

function MasterCard({ master, statuses, isLive }: MasterCardProps) {
  const { id, apiAddress, role, state, lag, status } = master;
  const url = `${location.protocol}//${uiAddress(statuses, id, apiAddress)}${toUrl(useUiLocation())}`;
  const isOwn = id === statuses.own.self;
  return (
    <article aria-label={`Master ${id}`}>
      <header>
        <h2>{id}</h2>
        {state === "lagging" ? <span className="state warning">lagging</span> : <StateLabel name={state} />}
      </header>
      <dl>
        <dt>Role</dt>
        <dd>{state === "down" ? NO_VALUE : role === "leader" ? <strong>leader</strong> : role}</dd>
        {isLive && (
          <>
            <dt>Lag</dt>
            <dd>
              {lag === undefined ? NO_VALUE : `${formatNumber(lag)} ${lag === 1 ? "entry" : "entries"}`}
            </dd>
            <dt>Version</dt>
            <dd>{status?.version ?? NO_VALUE}</dd>
          </>
        )}
        <dt>Disk</dt>
        <dd>
          <DiskUsage master={master} isLive={isLive} />
        </dd>
        <dt>Address</dt>
        <dd>
          {isOwn || status === undefined ? apiAddress || NO_VALUE : <a href={url}>{apiAddress}</a>}
          {isOwn && <span className="muted"> (this UI)</span>}
        </dd>
      </dl>
    </article>
  );
}

function DiskUsage({ master: { status, diskPressure }, isLive }: Omit<MasterCardProps, "statuses">) {
  if (!status?.disk) {
    if (diskPressure === "none") return isLive ? NO_VALUE : "no problem recorded";
    return diskPressure === "full" ? "full" : "low on space";
  }
  const { freeBytes, sizeBytes } = status.disk;
  const text = `${formatBytes(freeBytes)} free of ${formatBytes(sizeBytes)}`;
  return (
    <div className={`disk ${diskPressure}`}>
      {text}
      <Meter label={text} parts={[sizeBytes - freeBytes]} total={sizeBytes} />
    </div>
  );
}

function Expiries({ expiries }: Pick<Masters, "expiries">) {
  return (
    <>
      <h2 className="section-title">Certificates and tokens that expire soon</h2>
      <article>
        <ul className="plain expiries">
          {expiries.map(({ what, name, at, master }) => (
            <li key={`${master} ${what} ${name}`}>
              <span>
                {master === undefined ? `The ${what} of ${name}` : `${what} ${name} of master ${master}`}
              </span>
              <time>{formatDateTime(at)}</time>
            </li>
          ))}
        </ul>
        <p className="muted">
          Replace a token with <code>tepui tokens create</code>. For certificates, see{" "}
          <code>tepui certificates --help</code>.
        </p>
      </article>
    </>
  );
}
