import { expect, test } from "vitest";
import { hostNetworkResolvConf } from "../../../../src/agents/networks/host-resolver.ts";

const HOST_RESOLV_CONF = "search corp.example\nnameserver 192.0.2.1\n";

test("a container on the host network always has a name server that outlives the agent", () => {
  expect(hostNetworkResolvConf(HOST_RESOLV_CONF, ["127.53.0.1"])).toBe(
    "search corp.example\nnameserver 127.53.0.1\nnameserver 192.0.2.1\n",
  );
  expect(hostNetworkResolvConf(HOST_RESOLV_CONF, ["127.53.0.1", "192.0.2.9"])).toBe(
    "search corp.example\nnameserver 127.53.0.1\nnameserver 192.0.2.9\n",
  );
});
