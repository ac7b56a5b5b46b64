// `tepui up --docker` on one machine without a route out, from the start to Ctrl-C.
// Guards: nothing.
import { expect, onTestFinished, test } from "vitest";
import { assertDefined } from "../../src/kernel/assert.ts";
import { createSite } from "../machines/site.ts";
import { createClient, installDockerCli } from "./client.ts";
import { startUp, UP_SOCKET } from "./up.ts";

const PROJECT = `services:
  site:
    image: busybox
    init: true
    command: httpd -f -p 80 -h /www
    ports: ["8080:80"]
    volumes: ["./html:/www:ro"]
    healthcheck: { test: "wget -qO- 127.0.0.1", interval: 200ms, retries: 100 }`;

test("a project with a bind mount serves port 8080, and Ctrl-C stops it", async () => {
  const site = await createSite("up", 1);
  onTestFinished(() => site.destroy());
  await installDockerCli(site);
  const machine = assertDefined(site.servers[0], "the machine");
  const up = await startUp(machine, ["--masters", "1"]);
  expect(up.log()).toContain(`export DOCKER_HOST=${UP_SOCKET}`);
  const client = await createClient(machine, "user", "127.0.0.1", { DOCKER_HOST: UP_SOCKET });

  const page = await client.run(`mkdir html; echo mounted > html/index.html; echo '${PROJECT}' > compose.yaml
    docker compose --project-name demo up --detach --wait
    curl --silent --show-error 127.0.0.1:8080`);
  expect(page).toBe("mounted\n");
  expect(await client.run("tepui ps")).toContain("demo-site-1");
  expect(await client.run(`stat --format %a ${new URL(UP_SOCKET).pathname}`)).toBe("600\n");

  await up.stop("SIGINT");
  expect(up.log()).toContain("Stopped. No tasks are left running.");
  expect(await machine.run("ps -e -o args=")).not.toContain("httpd");
});
