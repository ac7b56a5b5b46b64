// The refusal of a Compose project whose containers need different rules of the workload policy.
import { expect, test } from "vitest";
import { authorizeLaunch } from "../../../../../src/frameworks/docker/containers/authorization.ts";
import { testEngine } from "./engine.ts";

function service(name: string, HostConfig: object, project = "blog") {
  const labels = Object.entries({ project, service: name, oneoff: "False" });
  return {
    HostConfig,
    Labels: Object.fromEntries(labels.map(([key, value]) => [`com.docker.compose.${key}`, value])),
  };
}

test("the first start names the rules of all the user's containers in the project", async () => {
  const { engine, caller, create } = testEngine();
  const { container, warnings } = await create(service("vpn", { CapAdd: ["NET_ADMIN"] }));
  expect(warnings).toEqual([expect.stringMatching(/cannot start.*capabilities/)]);
  await create(service("proxy", { Binds: ["/var/run/docker.sock:/var/run/docker.sock"] }));
  await create(service("metrics", { Binds: ["/proc:/host/proc"] }));
  await create(service("other", { Privileged: true }, "wiki"));
  Object.assign((await create(service("foreign", { Privileged: true }))).container, { createdBy: "lee" });
  await expect(authorizeLaunch(engine, caller, container, engine.containers)).rejects.toThrow(
    /for the service metrics.* shop --allow capabilities=NET_ADMIN --allow docker-socket --allow host-mounts=\/proc$/,
  );
});

test("a container is refused at create if its project has run, or if it needs the local proxy", async () => {
  const { create, containers } = testEngine();
  await expect(create(service("web", { Privileged: true, Binds: ["/home/ann/html:/html"] }))).rejects.toThrow(
    /context --proxy.* shop --allow privileged$/,
  );
  Object.assign((await create(service("web", {}))).container, { status: "running" });
  await expect(create(service("web", { Privileged: true }))).rejects.toThrow("--allow privileged");
  expect(containers).toHaveLength(1);
});
