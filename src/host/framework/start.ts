// Wires a user's core to the real clock and network, or to those of the enclosing simulation.

import { customFramework, type Workloads } from "../../frameworks/custom/framework.ts";
import type { AnyCore, StoredEntry } from "../../frameworks/custom/model.ts";
import { parseSpec } from "../../frameworks/custom/requests.ts";
import type { Core, ManagedWorkload, WorkloadSpec } from "../../frameworks/custom/types.ts";
import { fetchDenial, namespacesFetcher, namespacesWaiter } from "../../frameworks/runtime/master-queries.ts";
import { FrameworkRuntime } from "../../frameworks/runtime/runtime.ts";
import { isSimulated, resolvePlatform } from "../../frameworks/sdk/default-platform.ts";
import { type PlatformClock, Store } from "../../frameworks/sdk/index.ts";
import { parseMasters } from "../../frameworks/sdk/transport/master-addresses.ts";
import { NamespaceCache } from "../../frameworks/shared/caches/namespace-cache.ts";
import { isBuiltIn } from "../../kernel/built-in/frameworks.ts";
import { toError } from "../../kernel/errors.ts";
import { asMillis } from "../../kernel/ids.ts";
import { type Clock, type Logger, silentLogger } from "../../kernel/ports.ts";
import { randomUuid } from "../../kernel/random.ts";
import type { RunningFramework, StartOptions } from "./types.ts";

const NAME = /^[a-z][a-z0-9-]{0,31}$/;

/**
 * Starts one process of a framework. It leads if no other process with the same name and principal does.
 * @throws Error if the core's name or kind is invalid, or the API cannot listen
 */
export async function startFramework<Spec extends WorkloadSpec, State>(
  core: Core<Spec, State>,
  options: StartOptions,
): Promise<RunningFramework<Spec, State>> {
  checkNames(core);
  const masters = parseMasters(options.masters);
  const platform = resolvePlatform(options.platform);
  const { random } = platform;
  const clock = toClock(platform.clock);
  const isInSimulation = isSimulated();
  const isStrict = isInSimulation && options.logger === undefined;
  const logger = options.logger ?? (isStrict ? silentLogger : await defaultLogger(core.name));
  const namespaces = new NamespaceCache({
    fetch: namespacesFetcher(masters, platform),
    isUnchanged: namespacesWaiter(masters, platform),
    clock,
    logger,
  });
  let runtime: FrameworkRuntime<StoredEntry, Workloads> | undefined;
  const api =
    options.api === undefined || isInSimulation
      ? undefined
      : await (await import("./api.ts")).serveApi(options.api, {
          core,
          masters,
          platform,
          logger,
          namespaces,
          runtime: () => runtime,
        });
  const framework = customFramework({
    core,
    store: new Store({ masters, name: core.name, platform }),
    scheduler: { masters, platform, gpus: true, ...(api && { info: { webui_url: api.url } }) },
    namespaces,
    // A simulated cluster has no authorization.
    denialOf: async (role) =>
      isInSimulation ? undefined : await fetchDenial(masters, platform, ["register_frameworks", role]),
    onError: isStrict
      ? failTest
      : (error, path) => logger.error("decision failed", { path, error: toError(error).stack }),
  });
  runtime = new FrameworkRuntime(framework, {
    clock,
    random,
    logger,
    newId: () => randomUuid(random),
    // A process without an API cannot be probed, so the standbys challenge it periodically.
    address: api?.address ?? `${randomUuid(random)}.invalid:0`,
    probe: api?.probe ?? (async () => "timeout"),
    ...(isStrict && { onException: failTest }),
  });
  namespaces.start();
  runtime.start();
  return handleOf(core, runtime, namespaces, api);
}

function handleOf<Spec extends WorkloadSpec, State>(
  core: Core<Spec, State>,
  runtime: FrameworkRuntime<StoredEntry, Workloads>,
  namespaces: NamespaceCache,
  api: { readonly url: string; close(): Promise<void> } | undefined,
): RunningFramework<Spec, State> {
  const leader = (): Workloads => {
    if (runtime.core === undefined) throw new Error("this process is not the leader");
    return runtime.core;
  };
  return {
    url: api?.url,
    isLeader: () => runtime.core !== undefined,
    workloads: () => (runtime.core?.current() ?? []) as readonly ManagedWorkload<Spec, State>[],
    async put(path, body) {
      const spec = parseSpec(core, path, body);
      await namespaces.refresh();
      const result = spec.ok ? await leader().put(path, spec.value) : spec;
      if (!result.ok) throw new Error(result.error.body.message);
    },
    remove: async (path) => void (await leader().remove(path)),
    async stop() {
      namespaces.stop();
      await runtime.stop();
      await api?.close();
    },
  };
}

function checkNames({ name, kind }: AnyCore): void {
  for (const [field, value] of Object.entries({ name, kind }))
    if (typeof value !== "string" || !NAME.test(value))
      throw new Error(
        `a core's ${field} starts with a letter and has up to 32 lowercase letters, digits and dashes`,
      );
  // With the same principal, or without authentication, the two would share a store.
  if (isBuiltIn({ name })) throw new Error(`"${name}" is the name of a built-in framework`);
}

/** A simulation reports an unhandled rejection as the failure of its test. */
function failTest(error: unknown): void {
  void Promise.reject(error);
}

async function defaultLogger(name: string): Promise<Logger> {
  const { createLogger } = await import("../logging/pino-logger.ts");
  return await createLogger({ level: "info", name, pretty: process.stderr.isTTY === true });
}

function toClock(clock: PlatformClock): Clock {
  return {
    wallMs: () => asMillis(clock.wallMs()),
    monotonicMs: () => asMillis(clock.monotonicMs()),
    after: (delayMs, action) => clock.after(delayMs, action),
  };
}
