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
  type Past,
  type Refusal,
} from "../../../../../src/frameworks/services/definitions/index.ts";
import type { AppDefinition } from "../../../../../src/frameworks/services/definitions/types.ts";
import type { Wanted } from "../../../../../src/frameworks/services/model.ts";
import type { Result } from "../../../../../src/kernel/result.ts";

export const EMPTY: Wanted = {
  groups: new Map([["/", { id: "/", dependencies: [], version: "1970-01-01T00:00:00.000Z" }]]),
  specs: new Map(),
};

export const noPast: Past = { spec: () => undefined, wanted: () => undefined };

export class Requests {
  wanted = EMPTY;
  readonly settings: DefinitionSettings;
  #count = 0;

  constructor(settings: Partial<DefinitionSettings> = {}) {
    this.settings = { ...defaultSettings, ...settings };
  }

  /** @returns the error body, or undefined on success */
  do(edit: Result<Edit, Refusal>): Refusal["body"] | undefined {
    const version = new Date(Date.UTC(2026, 0, 1) + ++this.#count * 1000).toISOString();
    const changed = edit.ok ? edit.value.change(this.wanted, version) : edit;
    if (!changed.ok) return changed.error.body;
    this.wanted = changed.value;
    return undefined;
  }

  post(body: unknown) {
    return this.do(createApp(body, this.settings));
  }

  postPod(body: unknown) {
    return this.do(createPod(body, this.settings));
  }

  put(id: string, body: unknown, options: Partial<ChangeAppOptions> = {}, past = noPast) {
    const all = { partial: true, create: true, force: false, ...options };
    return this.do(changeApp(id, body, all, past, this.settings));
  }

  putGroup(id: string, body: unknown, past = noPast) {
    return this.do(changeGroup(id, body, past, this.settings));
  }

  app(id: string): AppDefinition | undefined {
    const spec = this.wanted.specs.get(id);
    return spec?.kind === "app" ? spec.definition : undefined;
  }
}

export const sleep = { cmd: "sleep 9" };
