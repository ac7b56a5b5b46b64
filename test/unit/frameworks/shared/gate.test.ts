import { expect, test } from "vitest";
import { Gate } from "../../../../src/frameworks/shared/auth/gate.ts";
import { visibleDefinition } from "../../../../src/frameworks/shared/auth/redaction.ts";

const VOLUME = { driverOptions: { o: "password=hunter2" } };

async function rightsOfRead(allows: (action: string) => boolean) {
  const gate = new Gate(
    async (_, [action = ""]) => ({ status: 200, name: "kim", isAllowed: allows(action), reason: "no rule" }),
    { monotonicMs: () => 0 } as never,
  );
  const admission = await gate.admitCredential({}, "view", true);
  if (admission.kind !== "admitted") throw new Error("the read was rejected");
  return admission.rights;
}

test("a read knows that an admin may change the path", async () => {
  const rights = await rightsOfRead(() => true);
  expect(rights.checkChange("/web")).toBeUndefined();
  expect(visibleDefinition(VOLUME, "/web", rights)).toEqual(VOLUME);
});

test("a viewer of the whole cluster reads no password", async () => {
  const rights = await rightsOfRead((action) => action.startsWith("view_"));
  expect(rights.checkChange("/web")?.status).toBe(403);
  expect(visibleDefinition(VOLUME, "/web", rights).driverOptions.o).toBe("password=(redacted)");
});
