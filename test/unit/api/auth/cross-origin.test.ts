// Cross-origin protection against a real server: which requests from browsers and programs are rejected, and which are
// not.
import { hostname } from "node:os";
import { describe, expect, it } from "vitest";
import { AGENT_CONNECTION_PATH, AGENT_CONNECTION_UPGRADE } from "../../../../src/contract/agent-protocol.ts";
import { parseAllowedHosts } from "../../../../src/http/origin-guard.ts";
import { sendRequest } from "../support/client.ts";
import { startApi } from "../support/fixture.ts";

/** A header that browsers send with every request. */
const BROWSER = { "Accept-Language": "en-US,en;q=0.9" };
const FORM = {
  method: "POST",
  path: "/master/maintenance/schedule",
  body: '{"windows":[]}',
};

function form(headers: Readonly<Record<string, string>>) {
  return { ...FORM, headers: { "Content-Type": "text/plain", ...headers } };
}

describe("another website", () => {
  it("cannot change anything with a form on any path, and the error names the flag that would allow it", async () => {
    const { master, port } = await startApi();
    const Host = `127.0.0.1:${port}`;
    for (const path of [FORM.path, "/api/v1", "/api/v1/scheduler", "/tepui/v1/members", "/quota"]) {
      const response = await sendRequest(port, {
        ...form({ ...BROWSER, Host, Origin: "http://evil.example" }),
        path,
      });
      expect([response.status, response.text], path).toEqual([
        403,
        expect.stringContaining("--allowed-hosts evil.example"),
      ]);
    }
    for (const Origin of ["null", "https://127.0.0.1", "http://127.0.0.1:2", "http://localhost:3000"]) {
      expect((await sendRequest(port, form({ Host, Origin }))).status, Origin).toBe(403);
    }
    expect(master.commands).toEqual([]);
    expect(
      (await sendRequest(port, form({ ...BROWSER, Host, Origin: `http://127.0.0.1:${port}` }))).status,
    ).toBe(200);
    expect((await sendRequest(port, form({}))).status, "curl's").toBe(200);
  });

  it("cannot read anything through DNS rebinding", async () => {
    const { port } = await startApi();
    const read = (headers: Readonly<Record<string, string>>) =>
      sendRequest(port, { path: "/state", headers });
    for (const Host of [`evil.example:${port}`, "evil.example", "evil.example.", "localhost.evil.example"]) {
      const response = await read({ ...BROWSER, Host });
      expect([response.status, response.text], Host).toEqual([
        403,
        expect.stringContaining("--allowed-hosts "),
      ]);
      expect((await read({ "Accept-Language": "", Host })).status, "a browser cannot omit the header").toBe(
        403,
      );
      expect((await read({ Host })).status, "a non-browser client").toBe(200);
    }
    const own = { Host: `evil.example:${port}`, Origin: `http://evil.example:${port}` };
    expect((await sendRequest(port, form(own))).status).toBe(403);
  });

  it("cannot use jsonp unless the operator enables it", async () => {
    const { port } = await startApi();
    const response = await sendRequest(port, { path: "/master/state?jsonp=f" });
    expect([response.status, response.text]).toEqual([403, expect.stringContaining("--allow-jsonp")]);
  });

  it("cannot open an agent connection", async () => {
    const { port } = await startApi();
    const upgrade = { Connection: "Upgrade", Upgrade: AGENT_CONNECTION_UPGRADE };
    const headers = { ...upgrade, Origin: "http://evil.example" };
    expect((await sendRequest(port, { path: AGENT_CONNECTION_PATH, headers })).status).toBe(403);
  });
});

describe("the origin check allows", () => {
  it("a browser that uses a local network name or a member's name", async () => {
    const { port } = await startApi();
    const names = ["127.0.0.1", "[::1]", "LocalHost", "master1", "tepui.corp", "leader.mesos.", hostname()];
    for (const name of [...names, "10.0.0.7", "[fd00::7]", "127.0.0.2"]) {
      for (const Host of [name, `${name}:${port}`]) {
        expect(
          (await sendRequest(port, { path: "/state", headers: { ...BROWSER, Host } })).status,
          Host,
        ).toBe(200);
        const posted = form({ ...BROWSER, Host, Origin: `http://${name.toLowerCase()}:${port}` });
        expect((await sendRequest(port, posted)).status, `form, ${Host}`).toBe(200);
      }
    }
  });

  it("the hosts that the operator lists, in any common notation", async () => {
    const named = ["https://Tepui.Example.com/", "*.ops.example.com", "bücher.example:8080", "[fd00::9]:80"];
    const { port } = await startApi({}, undefined, { allowedHosts: parseAllowedHosts(named) });
    const Host = `127.0.0.1:${port}`;
    const statusOf = async (headers: Readonly<Record<string, string>>) =>
      (await sendRequest(port, form({ ...BROWSER, Host, ...headers }))).status;
    expect(await statusOf({ Origin: "https://tepui.example.com" })).toBe(200);
    expect(await statusOf({ Origin: "http://a.ops.example.com:3000", Host: "tepui.example.com" })).toBe(200);
    expect(await statusOf({ Origin: "http://xn--bcher-kva.example:8080" })).toBe(200);
    expect(await statusOf({ Origin: "http://xn--bcher-kva.example" }), "another port").toBe(403);
    expect(await statusOf({ Origin: "http://evilops.example.com" })).toBe(403);
    expect(() => parseAllowedHosts(["two names"])).toThrow(
      '--allowed-hosts: "two names" is not a valid host',
    );
  });

  it("a page behind a TLS proxy that the browser reports as same-origin", async () => {
    const { port } = await startApi();
    const Host = `127.0.0.1:${port}`;
    const proxied = {
      ...BROWSER,
      Host,
      Origin: "https://tepui.example.com",
      "Sec-Fetch-Site": "same-origin",
    };
    expect((await sendRequest(port, form(proxied))).status).toBe(200);
    expect((await sendRequest(port, form({ ...proxied, "Sec-Fetch-Site": "same-site" }))).status).toBe(403);
  });

  it("Node's fetch() with any host name", async () => {
    const { port } = await startApi();
    const headers = { Host: "tepui.example.com", "Accept-Language": "*", "Sec-Fetch-Mode": "cors" };
    expect((await sendRequest(port, { path: "/state", headers })).status).toBe(200);
  });
});
