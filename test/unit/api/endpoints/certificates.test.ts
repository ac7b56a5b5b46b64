// The response to a certificate request that the master cannot sign.
// Guards: access.
import { expect, test } from "vitest";
import { requestCertificate } from "../../../../src/http/ca.ts";
import { startSecuredMaster } from "../pools/secured-master.ts";

test.each([
  [{ hosts: ["master.mesos"] }, "master.mesos belongs to a master"],
  [{ request: "not PEM" }, "the request cannot be signed"],
])("a request with %j is refused with the reason", async (fields, reason) => {
  const { master, asAdmin, send } = await startSecuredMaster();
  const { token } = await asAdmin("POST /tepui/v1/tokens", { principal: "invited-agents", role: "agent" });
  const body = { request: (await requestCertificate("a")).request, name: "a", hosts: [], ...fields };
  expect(await send(token, "POST /tepui/v1/certificates", body)).toEqual({
    status: 400,
    text: expect.stringContaining(reason),
  });
  expect([...master.state().certificates.values()].map(({ name }) => name)).not.toContain("agent:a");
});
