// Replays the app and pod requests recorded from a real Marathon, and compares the results field by field.
import { expect, test } from "vitest";
import {
  changeApp,
  changePod,
  createApp,
  createPod,
  type Edit,
  remove,
  renderAppDefinition,
  renderPodDefinition,
} from "../../../../../src/frameworks/services/definitions/index.ts";
import { parseBody } from "../../../../../src/frameworks/shared/definitions/parse-body.ts";
import type { Rejection } from "../../../../../src/frameworks/shared/definitions/rejection.ts";
import { err, ok, type Result } from "../../../../../src/kernel/result.ts";
import { type Exchange, exchangesOf } from "../../../../conformance/marathon/recordings.ts";
import { noHistory, Requests } from "./samples.ts";

/** Response fields that describe running tasks instead of the definition. */
const STATUS_FIELDS = ["tasksStaged", "tasksRunning", "tasksHealthy", "tasksUnhealthy", "deployments"];
/** Intentional differences, explained in test/conformance/marathon/differences.ts. */
const KNOWN_DIFFERENCES = ["create, constraints", "invalid: external volume, two instances"];

function editOf({ request: { body, method, path } }: Exchange, { settings }: Requests) {
  const [, kind = "", id = ""] = /^\/v2\/(apps|pods|groups)(\/[^?:]+)?(?:\?.*)?$/.exec(path) ?? [];
  const isSubresource = /\/(restart|tasks|versions)(\/|$)/.test(id);
  if (kind === "" || isSubresource) return undefined;
  if (method === "DELETE") return id === "" ? undefined : ok(remove(kindOf(kind), id));
  if (method !== "POST" && method !== "PUT") return undefined;
  const json = parseBody(typeof body === "string" ? body : JSON.stringify(body));
  if (!json.ok) return err(json.error);
  if (kind === "apps" && id === "") return createApp(json.value, settings);
  if (kind === "pods" && id === "") return createPod(json.value, settings);
  if (kind === "pods") return changePod(id, json.value, { force: false }, settings);
  const options = { partial: true, create: true, force: false };
  return kind === "apps" ? changeApp(id, json.value, options, noHistory, settings) : undefined;
}

function kindOf(kind: string): "app" | "pod" | "group" {
  return kind === "apps" ? "app" : kind === "pods" ? "pod" : "group";
}

/** Renders the definition in the response to an app POST or a pod POST or PUT. Null if the response has none. */
function renderResult(requests: Requests, edit: Result<Edit, Rejection>): unknown {
  const spec = edit.ok ? requests.desired.specs.get(edit.value.ids[0] ?? "") : undefined;
  if (spec === undefined) return null;
  return spec.kind === "app"
    ? renderAppDefinition(spec.definition, { isNew: true })
    : renderPodDefinition(spec.definition);
}

function comparable(body: unknown): unknown {
  if (typeof body !== "object" || body === null) return body;
  const fields = Object.entries(body).filter(([name]) => name !== "version" && !STATUS_FIELDS.includes(name));
  return { ...Object.fromEntries(fields), details: sorted("details" in body ? body.details : undefined) };
}

/** Marathon reports violations in no particular order. */
function sorted(details: unknown): unknown {
  return Array.isArray(details) ? details.map((each) => JSON.stringify(each)).sort() : details;
}

test.each(["02-minimal-app", "03-app-definitions", "04-invalid-apps", "08-health", "10-pods"])(
  "%s",
  (area) => {
    const requests = new Requests();
    let compared = 0;
    for (const exchange of exchangesOf(area)) {
      const edit = editOf(exchange, requests);
      if (edit === undefined) continue;
      const rejection = requests.apply(edit);
      const { body, status } = exchange.response;
      expect([exchange.name, rejection === undefined]).toEqual([exchange.name, status < 400]);
      const returnsDefinition =
        exchange.request.method === "POST" || exchange.request.path.startsWith("/v2/pods");
      const hasComparableBody = status >= 400 || (returnsDefinition && exchange.request.method !== "DELETE");
      if (!hasComparableBody || KNOWN_DIFFERENCES.includes(exchange.name)) continue;
      expect(comparable(rejection ?? renderResult(requests, edit)), exchange.name).toEqual(comparable(body));
      compared++;
    }
    expect(compared).toBeGreaterThan(0);
  },
);
