// The list of applications, and an application's page with its releases.
import { namespaceNameOf } from "../../../src/access/namespaces.ts";
import type { ApplicationView, ReleaseView } from "../../../src/contract/calls/releases.ts";
import type { ServicesResponses } from "../../../src/frameworks/services/api/responses.ts";
import { HttpError } from "../api/proxy.ts";
import { Loading, StateLabel } from "../components/status.tsx";
import { type Column, LocalTable } from "../components/table.tsx";
import { formatDateTime, formatTimestamp } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { RemoveApplication, RollBackApplication } from "./actions.tsx";
import { applicationPath, usePolledPath } from "./api.ts";
import { ApplicationLink, PartLink } from "./links.tsx";

type Row = ReleaseView & { readonly isCurrent: boolean };
/** A mapped type, because a table needs an index signature, which an interface lacks. */
type TableRow = { readonly [Field in keyof Row]: Row[Field] };

const RELEASE_COLUMNS: readonly Column<TableRow>[] = [
  {
    field: "number",
    title: "Release",
    render: ({ number, isCurrent, kind, restores }) => (
      <>
        {number}
        {isCurrent && " (current)"}
        {kind !== "apply" && (
          <span className="cell-note">{kind === "rollback" ? `rollback to ${restores}` : kind}</span>
        )}
      </>
    ),
  },
  {
    field: "status",
    title: "Outcome",
    width: 2,
    render: ({ status, reason }) => (
      <>
        <StateLabel name={status.replace("-", " ")} />
        <span className="cell-note">{reason}</span>
      </>
    ),
  },
  { field: "createdBy", title: "By", isOptional: true, render: ({ createdBy }) => createdBy ?? "–" },
  {
    field: "createdAt",
    title: "Created",
    isOptional: true,
    render: ({ createdAt }) => <Time at={createdAt} />,
  },
];

const APPLICATION_COLUMNS: readonly Column<TableRow>[] = [
  {
    field: "application",
    title: "Application",
    width: 1.5,
    render: ({ application }) => <ApplicationLink id={application} />,
  },
  ...RELEASE_COLUMNS,
  {
    field: "expiresAt",
    title: "Expires",
    render: ({ expiresAt }) => (expiresAt === undefined ? "never" : <Time at={expiresAt} />),
  },
];

const PARTS_COLUMN: Column<TableRow> = {
  field: "services",
  title: "Parts",
  width: 2,
  render: ({ services, jobs }) =>
    [...services.map(({ id }) => id), ...jobs].map((id) => (
      <div key={id}>
        <PartLink id={id} />
      </div>
    )),
};

function rowsOf({ current, releases }: ApplicationView): readonly TableRow[] {
  return releases.map((release) => ({ ...release, isCurrent: release.number === current }));
}

export function ApplicationsPage() {
  const { namespace } = useUiLocation();
  const info = usePolledPath<{ readonly supportsReleases?: boolean }>("services/v2/info").data;
  const { data, error } = usePolledPath<ServicesResponses["GET /v2/applications"]>(applicationPath(""));
  if (info !== undefined && info.supportsReleases !== true)
    return (
      <div className="empty">
        <h1>Applications</h1>
        <p>
          The cluster records releases once its upgrade is finalized with <code>tepui upgrade finalize</code>.
        </p>
      </div>
    );
  const shown = data?.applications.filter(({ id }) => namespace === "" || namespaceNameOf(id) === namespace);
  return (
    <>
      <PresentNotice />
      <LocalTable
        title="Applications"
        columns={APPLICATION_COLUMNS}
        rows={shown?.flatMap(rowsOf)}
        error={error?.message ?? null}
        rowKey={({ application }) => application}
        sort="application"
        emptyMessage={
          <>
            No applications. Release one with <code>tepui apply FILE</code>.
          </>
        }
      />
    </>
  );
}

export function ApplicationPage({ id }: { readonly id: string }) {
  const { at } = useUiLocation();
  const { data, error } = usePolledPath<ApplicationView>(applicationPath(id));
  // A query keeps its last data after an error, also once the application has been removed.
  if (data === undefined || (error instanceof HttpError && error.status === 404))
    return (
      <>
        <PresentNotice />
        <Loading error={error?.message ?? null} />
      </>
    );
  const expiresAt = data.releases[0]?.expiresAt;
  return (
    <section>
      <PresentNotice />
      <header className="page-header">
        <h1>{id.slice(1)}</h1>
        {expiresAt !== undefined && (
          <span className="muted">Expires with its volumes on {formatDateTime(Date.parse(expiresAt))}</span>
        )}
        {at === "" && (
          <span className="actions">
            <RollBackApplication id={id} />
            <RemoveApplication id={id} />
          </span>
        )}
      </header>
      <LocalTable
        title="Releases"
        columns={[...RELEASE_COLUMNS, PARTS_COLUMN]}
        rows={rowsOf(data)}
        error={error?.message ?? null}
        rowKey={({ number }) => String(number)}
        sort="number"
        isDescending
        fixedFilters={{ application: id }}
      />
    </section>
  );
}

function PresentNotice() {
  if (useUiLocation().at === "") return null;
  return <p className="notice">Applications are shown as they are now. The Timeline has their history.</p>;
}

function Time({ at }: { readonly at: string }) {
  return <time title={at}>{formatTimestamp(Date.parse(at))}</time>;
}
