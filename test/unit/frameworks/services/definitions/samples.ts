// Applies a sequence of definition requests to a desired state.
import {
  type ChangeAppOptions,
  changeApp,
  changeGroup,
  createApp,
  createPod,
  type DefinitionSettings,
  defaultSettings,
  type Edit,
  type VersionHistory,
} from "../../../../../src/frameworks/services/definitions/index.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import type { DesiredState } from "../../../../../src/frameworks/services/model.ts";
import type { Rejection } from "../../../../../src/frameworks/shared/definitions/rejection.ts";
import type { Result } from "../../../../../src/kernel/result.ts";

export const EMPTY: DesiredState = {
  groups: new Map([["/", { id: "/", dependencies: [], version: "1970-01-01T00:00:00.000Z" }]]),
  specs: new Map(),
};

export const noHistory: VersionHistory = { spec: () => undefined, desiredState: () => undefined };

export class Requests {
  desired = EMPTY;
  readonly settings: DefinitionSettings;
  #count = 0;

  constructor(settings: Partial<DefinitionSettings> = {}) {
    this.settings = { ...defaultSettings, ...settings };
  }

  /** @returns the error body, or undefined on success */
  apply(edit: Result<Edit, Rejection>): Rejection["body"] | undefined {
    const version = new Date(Date.UTC(2026, 0, 1) + ++this.#count * 1000).toISOString();
    const changed = edit.ok ? edit.value.change(this.desired, version) : edit;
    if (!changed.ok) return changed.error.body;
    this.desired = changed.value;
    return undefined;
  }

  post(body: unknown) {
    return this.apply(createApp(body, this.settings));
  }

  postPod(body: unknown) {
    return this.apply(createPod(body, this.settings));
  }

  put(id: string, body: unknown, options: Partial<ChangeAppOptions> = {}, history = noHistory) {
    const all = { partial: true, create: true, force: false, ...options };
    return this.apply(changeApp(id, body, all, history, this.settings));
  }

  putGroup(id: string, body: unknown, history = noHistory) {
    return this.apply(changeGroup(id, body, history, this.settings));
  }

  app(id: string): AppDefinition | undefined {
    const spec = this.desired.specs.get(id);
    return spec?.kind === "app" ? spec.definition : undefined;
  }
}

export const sleep = { cmd: "sleep 9" };
