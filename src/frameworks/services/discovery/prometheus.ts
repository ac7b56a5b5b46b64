// Prometheus' HTTP service discovery, from the `prometheus.io/*` labels that are customary on Kubernetes.
import { err, ok, type Result } from "../../../kernel/result.ts";
import type { AppDefinition } from "../definitions/types.ts";
import type { ServicesState } from "../model.ts";
import { addressesOf, type LabelError, NO_SUCH_PORT, type SelectedPort, selectPort } from "./ports.ts";

export interface TargetGroup {
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

interface Scrape {
  readonly port: SelectedPort;
  readonly path: string;
  readonly scheme: string;
}

/** Returns undefined if the app does not ask to be scraped. */
export function parseScrapeLabels(app: AppDefinition): Result<Scrape, readonly LabelError[]> | undefined {
  const value = (name: string) => app.labels[`prometheus.io/${name}`]?.trim();
  const invalid = (name: string, message: string) => err([{ label: `prometheus.io/${name}`, message }]);
  const scrape = value("scrape")?.toLowerCase() ?? "false";
  if (scrape === "false") return undefined;
  if (scrape !== "true") return invalid("scrape", "must be true or false");
  const port = selectPort(app, value("port"));
  if (port === undefined) return invalid("port", NO_SUCH_PORT);
  const scheme = value("scheme")?.toLowerCase() ?? "http";
  if (scheme !== "http" && scheme !== "https") return invalid("scheme", "must be http or https");
  const path = value("path") ?? "/metrics";
  return path.startsWith("/") ? ok({ port, path, scheme }) : invalid("path", "must start with /");
}

export function targetGroups(state: ServicesState, apps: readonly AppDefinition[]): readonly TargetGroup[] {
  return apps.flatMap((app) => {
    const scrape = parseScrapeLabels(app);
    if (scrape?.ok !== true) return [];
    const { path, port, scheme } = scrape.value;
    const labels = { ...metaLabels(app), service: app.id, __metrics_path__: path, __scheme__: scheme };
    return { targets: addressesOf(state, app, port), labels };
  });
}

/** Prometheus rejects the whole response if one label name is invalid. */
function metaLabels({ labels }: AppDefinition): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(labels).map(([name, value]) => [
      `__meta_tepui_label_${name.replaceAll(/\W/g, "_")}`,
      value,
    ]),
  );
}
