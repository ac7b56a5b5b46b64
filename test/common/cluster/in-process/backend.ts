// The in-process backend: the simulator's masters and agents, with the production HTTP APIs, services process and CLI, in
// virtual time. It opens no port, and runs no task's command.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { inspect } from "node:util";
import {
  type MasterFlags,
  masterCommand,
  settingsFromFlags,
} from "../../../../src/cli/commands/daemons/master.ts";
import { policyFromFlags } from "../../../../src/cli/commands/daemons/offer-settings.ts";
import { runProgram } from "../../../../src/cli/program.ts";
import { Server } from "../../../../src/http/node-http.ts";
import { DEFAULT_PORTS } from "../../../../src/kernel/address.ts";
import { expandAgentSpecs, type Hardware } from "../../../../src/testkit/agent-specs.ts";
import { saveLog } from "../../../../src/testkit/failure.ts";
import { AGENT_IP, CLOSED_PORT } from "../../../../src/testkit/machines/ports.ts";
import { ClusterWorld } from "../../../../src/testkit/world.ts";
import type { AgentSpec, Backend, BackendOptions, CliProcess, Invocation } from "../backend.ts";
import { servicesProcess, toDaemon } from "./daemons.ts";
import { masterListeners } from "./master-api.ts";
import { patchNode } from "./node-patches.ts";
import { NodeProcess } from "./node-process.ts";
import { Tasks } from "./tasks.ts";

/** In virtual time. A scenario may wait for an hour. */
const SCENARIO_TIMEOUT_MS = 4_500_000;

export async function startInProcessBackend(options: BackendOptions): Promise<Backend> {
  const command = masterCommand();
  command.parseOptions([...options.masterFlags]);
  const flags = command.opts<MasterFlags>();
  const tasks = new Tasks();
  const lines: string[] = [];
  const errors: unknown[] = [];
  const world: ClusterWorld = new ClusterWorld(
    {
      seed: process.env.TEPUI_SEED ?? "1",
      masters: options.masters,
      masterConfig: { settings: settingsFromFlags(flags), policy: policyFromFlags(flags) },
      listeners: await masterListeners(flags, (name) => new NodeProcess(world, name)),
      agents: options.agents.flatMap(hardwareOf),
      taskBehavior: (task) => tasks.start(task),
      print: (us, source, message, fields) =>
        void lines.push(
          `${source} ${us / 1e6} ${message} ${inspect(fields(), { breakLength: Number.POSITIVE_INFINITY })}`,
        ),
    },
    (error) => {
      errors.push(error);
      world.loop.stop();
    },
  );
  // No task listens on a port, so a connection from its agent is refused like one from the services process.
  world.probes.probeFromAgent = () => ({ kind: "nothing", why: "connection refused" });
  for (const { runtime } of world.agents) tasks.countOomKills(runtime);
  const services = Array.from({ length: options.services }, (_, i) =>
    servicesProcess(world, `${options.servicesBesideMasters ? "m" : "services"}${i + 1}`),
  );
  const run = scenarioRunner(world, errors);
  await run(async () => {
    world.start();
    for (const each of services) each.start();
    const logs = new Server((request, response) => tasks.serveLogs(request, response));
    new NodeProcess(world, AGENT_IP).enter(() => logs.listen(CLOSED_PORT));
  });
  return {
    masters: world.masters.map((each) => toDaemon(world, each, DEFAULT_PORTS.api, lines)),
    agents: world.agents.map((each) => ({
      ...toDaemon(world, each, CLOSED_PORT, lines),
      hostname: each.name,
      unregister: async () => void each.agent?.shutdown(),
      leave: (seconds: number) => each.leave(seconds * 1_000),
    })),
    services: services.map((each) => toDaemon(world, each, DEFAULT_PORTS.services, lines)),
    run,
    ceph: world.ceph,
    startCli: (invocation) => startCli(world, invocation),
    async dataDirectory() {
      const directory = join(options.directory, "m1");
      await saveLog(world.mostUpToDate(), directory);
      return directory;
    },
    close: () => writeFile(join(options.directory, "cluster.log"), lines.join("\n")),
  };
}

function hardwareOf({ attributes: values = {}, hostname, ...spec }: AgentSpec): readonly Hardware[] {
  const attributes = Object.entries(values).map(([name, value]) =>
    typeof value === "number"
      ? ({ name, type: "SCALAR", scalar: { value } } as const)
      : ({ name, type: "TEXT", text: { value } } as const),
  );
  return expandAgentSpecs([spec]).map((each) => ({
    ...each,
    info: { ...each.info, attributes, ...(hostname && { hostname }) },
  }));
}

/** Virtual time passes only during a scenario. @param errors the uncaught errors of all simulated processes */
function scenarioRunner(world: ClusterWorld, errors: readonly unknown[]): Backend["run"] {
  const client = startClient(world, "test");
  return async <Value>(scenario: () => Promise<Value>) => {
    let settled: Promise<Value> | undefined;
    client.clock.after(0, async () => {
      const running = scenario();
      await Promise.allSettled([running]);
      settled = running;
      world.loop.stop();
    });
    const restoreNode = patchNode();
    await world.run(world.loop.now + SCENARIO_TIMEOUT_MS * 1_000).finally(restoreNode);
    if (errors.length > 0) throw errors[0];
    if (settled === undefined)
      throw new Error(`the scenario exceeded ${SCENARIO_TIMEOUT_MS} ms of virtual time`);
    return await settled;
  };
}

/** Virtual time stands still while a client reads or writes files. */
function startClient(world: ClusterWorld, name: string, invocation?: Invocation): NodeProcess {
  const client = new NodeProcess(world, name, invocation);
  world.processes.set(name, client);
  return client;
}

function startCli(world: ClusterWorld, invocation: Invocation): CliProcess {
  const cli = startClient(world, "cli", invocation);
  cli.clock.after(0, async () => {
    await runProgram(invocation.args);
    cli.exit();
  });
  return {
    exited: cli.exited,
    interrupt: () => void (cli.enter(() => cli.signals.emit("SIGINT")) || cli.exit(null)),
  };
}
