// Runs the manual's examples on `tepui up` with its default ports, on an isolated machine.
// Guards: nothing.
import { afterAll, beforeAll } from "vitest";
import { assertDefined } from "../../../src/kernel/assert.ts";
import type { Daemon, Machine } from "../../machines/machine.ts";
import { createSite, type Site } from "../../machines/site.ts";
import { eventually } from "../../support/cluster.ts";
import { installPrograms, testExamples } from "./run-examples.ts";

let site: Site;
let machine: Machine;
let up: Daemon;

beforeAll(async () => {
  site = await createSite("up", 1);
  machine = assertDefined(site.servers[0], "a server");
  await installPrograms(machine, site.servers);
  const data = `/var/lib/${site.name}`;
  up = machine.start("up", ["tepui", "up", "--example", "none", "--data-dir", data]);
  await eventually("the services to start", () => machine.run("tepui service ls"), 100_000, up.log);
  await machine.run(`mkdir /var/lib/tepui; ln -s $(find ${data} -type d -name m1) /var/lib/tepui/master`);
  await machine.shell("tepui members transfer m2");
});

afterAll(async () => {
  await up?.stop();
  await site?.destroy();
});

testExamples("up", () => ({ machine, user: {}, admin: {} }));
