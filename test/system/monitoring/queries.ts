// What dashboard and alerts ask a Prometheus, as far as there is an answer while all is well.

interface Dashboard {
  readonly panels: readonly {
    readonly title: string;
    readonly targets?: readonly { readonly expr: string }[];
  }[];
}

/** The queries of all panels as Grafana sends them when everything is chosen, each behind its panel's title. */
export function panelQueries(dashboard: string): readonly (readonly [title: string, query: string])[] {
  const { panels } = JSON.parse(dashboard) as Dashboard;
  return panels.flatMap(({ title, targets = [] }) =>
    targets.map(({ expr }) => {
      const query = expr.replaceAll("$__rate_interval", "1m").replaceAll("$role", ".*");
      // Most of the time nothing is above it.
      return [title, query.replace(/ > 0(?=\)?$)/, "")] as const;
    }),
  );
}

/** The series that an alert looks at: it is silent as long as all is well, and would be for a wrong name, too. */
export function seriesOf(alert: string): readonly string[] {
  return alert.match(/\b(tepui_\w+|up)\b(\{[^}]*\})?/g) ?? [];
}
