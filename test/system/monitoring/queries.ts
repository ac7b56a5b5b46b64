// Extracts the Prometheus queries of the dashboard and alerts, in a form that returns data on a healthy cluster.

interface Dashboard {
  readonly panels: readonly {
    readonly title: string;
    readonly targets?: readonly { readonly expr: string }[];
  }[];
}

/** Returns each panel's title and queries, as Grafana sends them with all variable values selected. */
export function panelQueries(dashboard: string): readonly (readonly [title: string, query: string])[] {
  const { panels } = JSON.parse(dashboard) as Dashboard;
  return panels.flatMap(({ title, targets = [] }) =>
    targets.map(({ expr }) => {
      const query = expr.replaceAll("$__rate_interval", "1m").replaceAll(/\$(role|namespace|name)\b/g, ".*");
      // Drops the `> 0` filter, which usually matches nothing.
      return [title, query.replace(/ > 0(?=\)?$)/, "")] as const;
    }),
  );
}

/**
 * Returns the series that an alert reads. They are checked separately, because an alert with a misspelled metric also
 * stays silent.
 */
export function seriesOf(alert: string): readonly string[] {
  return alert.match(/\b(tepui_\w+|up)\b(\{[^}]*\})?/g) ?? [];
}
