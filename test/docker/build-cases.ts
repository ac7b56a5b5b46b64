// What builds do only on a cluster: the workload policy, lost clients, failovers, and images that services use.
import { expect, test } from "vitest";
import { eventually } from "../support/cluster.ts";
import type { DockerCluster } from "./cluster.ts";

const TIMEOUT_MS = 90_000;
/** Returns when the build's command runs. The client stays connected in the background. */
const START_ENDLESS_BUILD = `printf 'FROM busybox\\nRUN echo started; sleep 600' > Dockerfile
  docker build . > log 2>&1 < /dev/null &
  until grep -q ^started log; do kill -0 $!; sleep 0.1; done`;

export function buildCases(current: () => DockerCluster): void {
  const run = (script: string) => current().client.run(script);
  const asAdmin = (script: string) => current().workstation.run(script, { env: current().admin });

  async function expectNoBuilder(): Promise<void> {
    const leftovers = () =>
      run("tepui ps --json; tepui volume ls --json; tepui layer ls --json; docker volume ls -q");
    await expect.poll(leftovers, { timeout: TIMEOUT_MS }).not.toMatch(/[0-9a-f]{64}/);
  }

  test("a build needs the rule user-namespaces", async () => {
    await asAdmin("tepui namespace create plain");
    const client = await current().connect("lee", await current().member("lee", "plain", "developer"));
    const { code, stderr } = await client.shell("echo FROM busybox | docker build -");
    expect(code).toBe(1);
    expect(stderr).toContain("tepui namespace update plain --allow user-namespaces");
  });

  test("the builder is a task that Docker's clients do not list, and it is removed when its client disconnects", async () => {
    const listings = await run(
      `${START_ENDLESS_BUILD}; docker ps -aq; echo "tasks:"; tepui ps --json; kill $!`,
    );
    expect(listings).toMatch(/^tasks:.*[0-9a-f]{64}/s);
    await expectNoBuilder();
  });

  test("after a failover, the builder is removed and an unchanged build returns the same image", async () => {
    const build = () => run("printf 'FROM busybox\\nRUN date > /built' | docker build --quiet --tag app -");
    const id = await build();
    await run(START_ENDLESS_BUILD);
    await Promise.all(current().servers.map((server) => current().stop(server, "services", "SIGKILL")));
    await Promise.all(current().servers.map((server) => current().start(server, "services")));
    await eventually("the Engine API", () => run("docker ps"), TIMEOUT_MS);
    await expectNoBuilder();
    expect(await build()).toBe(id);
  });

  test("an image that a service runs cannot be removed", async () => {
    await run("tepui service run app --image app -- sleep 600");
    const { code, stderr } = await current().client.shell("docker rmi app");
    expect(code).toBe(1);
    expect(stderr).toMatch(/conflict: .* a service or task is using/);
    await run("docker image prune --all --force; docker image inspect app");
  });
}
