// The allocated CPU, memory and GPU hours of up to a year, by namespace, user or job.
import {
  type AccountingReport,
  csvLines,
  GROUPINGS,
  HOURS_FIELDS,
  HOURS_TITLES,
  hoursFieldsOf,
  NAME_FIELDS,
} from "../../../src/contract/usage/accounting.ts";
import { ErrorMessage, Loading } from "../components/status.tsx";
import { navigateTo, useUiLocation } from "../navigation.ts";
import { formatHours, HoursChart } from "./hours-chart.tsx";
import { useAccounting } from "./use-accounting.ts";

const PERIODS = [
  { days: 1, label: "24 hours" },
  { days: 7, label: "7 days" },
  { days: 30, label: "30 days" },
  { days: 60, label: "60 days" },
  { days: 365, label: "1 year" },
];
const DAYS_DEFAULT = 7;
const ROWS_SHOWN = 50;
const NAME_TITLES = { namespace: "Namespace", kind: "Type", name: "Workload", user: "User" };

export function AllocatedHours() {
  const uiLocation = useUiLocation();
  const { query } = uiLocation;
  const days = PERIODS.find((each) => String(each.days) === query.days)?.days ?? DAYS_DEFAULT;
  const by = GROUPINGS.find((each) => each === query.by) ?? "namespace";
  const { report, error } = useAccounting(days, by);
  const select = (name: string, value: string) =>
    navigateTo({ ...uiLocation, query: { ...query, [name]: value } }, { replace: true });
  return (
    <section className="hours" aria-label="Allocated hours">
      <header className="list-header">
        <h2 className="section-title">Allocated hours</h2>
        <span className="actions">
          <select
            aria-label="Sum the hours by"
            value={by}
            onChange={({ target }) => select("by", target.value)}
          >
            {GROUPINGS.map((each) => (
              <option key={each} value={each}>
                By {each}
              </option>
            ))}
          </select>
          <select
            aria-label="Period of the hours"
            value={days}
            onChange={({ target }) => select("days", target.value)}
          >
            {PERIODS.map((each) => (
              <option key={each.days} value={each.days}>
                {each.label}
              </option>
            ))}
          </select>
          <button
            type="button"
            disabled={report === null}
            onClick={() => report !== null && downloadCsv(report)}
          >
            Download CSV
          </button>
        </span>
      </header>
      {report === null ? <Loading error={error} /> : <ErrorMessage error={error} />}
      {report !== null && <Report report={report} />}
    </section>
  );
}

function Report({ report }: { readonly report: AccountingReport }) {
  const { from, to, recordedSince, rows } = report;
  const period = `${formatUtc(from)}${from === recordedSince ? " (the start of the records)" : ""} to ${formatUtc(to)} UTC`;
  if (rows.length === 0) return <p className="empty">Nothing was allocated from {period}.</p>;
  return (
    <>
      <article>
        <div className="hours-charts">
          {HOURS_FIELDS.map((field) => (
            <HoursChart key={field} report={report} field={field} />
          ))}
        </div>
        <p className="hours-period muted">
          From {period}.
          {rows.length > ROWS_SHOWN && ` The table has the largest ${ROWS_SHOWN} of ${rows.length} rows.`}
        </p>
      </article>
      <HoursTable report={report} />
    </>
  );
}

function HoursTable({ report: { by, rows, periods } }: { readonly report: AccountingReport }) {
  const fields = by === "job" ? (["name", "kind", "user"] as const) : NAME_FIELDS[by];
  const hours = hoursFieldsOf(rows);
  const colored = periods[0]?.largest.length ?? 0;
  return (
    <div className="scroll">
      <table aria-label={`Hours by ${by}`}>
        <thead>
          <tr>
            {fields.map((field) => (
              <th key={field} className={field === "kind" ? "optional" : undefined}>
                {NAME_TITLES[field]}
              </th>
            ))}
            {hours.map((field) => (
              <th key={field} className="number">
                {HOURS_TITLES[field]}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, ROWS_SHOWN).map((row, at) => (
            <tr key={JSON.stringify(NAME_FIELDS[by].map((field) => row[field]))}>
              {fields.map((field) => (
                <td key={field} className={field === "kind" ? "optional muted" : undefined}>
                  {field === fields[0] && (
                    <span className={`hours-key series-${at < colored ? at : "rest"}`} />
                  )}
                  {row[field] ?? <span className="muted">unknown</span>}
                  {field === "name" && !row.name?.startsWith("/") && (
                    <span className="muted"> in {row.namespace}</span>
                  )}
                </td>
              ))}
              {hours.map((field) => (
                <td key={field} className="number">
                  {formatHours(row[field] ?? 0)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

function formatUtc(iso: string): string {
  return new Date(iso).toLocaleString(undefined, {
    dateStyle: "medium",
    timeStyle: "short",
    timeZone: "UTC",
  });
}

function downloadCsv(report: AccountingReport): void {
  // Without the byte order mark, Excel does not read the file as UTF-8.
  const href = URL.createObjectURL(
    new Blob([`\ufeff${csvLines(report).join("\r\n")}\r\n`], { type: "text/csv" }),
  );
  const download = `usage-by-${report.by}-${report.from.slice(0, 10)}.csv`;
  Object.assign(document.createElement("a"), { href, download }).click();
  URL.revokeObjectURL(href);
}
