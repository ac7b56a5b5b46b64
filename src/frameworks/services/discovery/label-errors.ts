// The errors in an app's Traefik and Prometheus labels. They do not reject a definition, because Marathon accepts any
// label.
import type { AppDefinition } from "../definitions/types.ts";
import type { LabelError } from "./ports.ts";
import { parseScrapeLabels } from "./prometheus.ts";
import { routesOfApp } from "./traefik-app.ts";

export function labelErrors(app: AppDefinition): readonly LabelError[] {
  const results = [
    [routesOfApp(app), "Traefik gets no routes to this service"],
    [parseScrapeLabels(app), "Prometheus does not scrape this service"],
  ] as const;
  return results.flatMap(([result, effect]) =>
    result?.ok === false
      ? result.error.map(({ label, message }) => ({ label, message: `${message}; ${effect}` }))
      : [],
  );
}
