// The bounds of accounting reports.

/** The smallest further rows of a report are summed in one. */
export const ACCOUNTING_REPORT_ROWS_MAX = 10_000;
/** The rows whose parts of each period a report has, for a chart. */
export const ACCOUNTING_CHART_ROWS = 5;
