// Who may use the Engine API of a secured cluster, with the real clients. The cases share a running cluster, in which
// `busybox` has been pulled, and leave no container behind.
import { expect, test } from "vitest";
import { eventually } from "../support/cluster.ts";
import type { DockerCluster } from "./cluster.ts";

/** Longer than the services cache the masters' verdicts. */
const REVOCATION_TIMEOUT_MS = 30_000;
/** Defines `api PATH [CURL FLAGS]`, which prints the body and the status. */
const API = `eval "$(tepui docker context --env)"
api() { curl -sS -w '%{http_code}\\n' --cacert "$DOCKER_CERT_PATH/ca.pem" --cert "$DOCKER_CERT_PATH/cert.pem" \\
  --key "$DOCKER_CERT_PATH/key.pem" "https://$API_HOST:2376$1" "\${@:2}"; }`;
const STRICT_PYTHON = `import os, ssl, urllib.request
files = os.environ["DOCKER_CERT_PATH"]
context = ssl.create_default_context(cafile=files + "/ca.pem")
context.verify_flags |= ssl.VERIFY_X509_STRICT
context.load_cert_chain(files + "/cert.pem", files + "/key.pem")
print(urllib.request.urlopen("https://" + os.environ["API_HOST"] + ":2376/_ping", context=context).read().decode())`;

function denied(part: string) {
  return { code: 1, stderr: expect.stringContaining(part) };
}

export function accessCases(current: () => DockerCluster): void {
  test("a viewer only reads, and other namespaces and the admin's own context see nothing", async () => {
    const { client, connect, member, admin, workstation } = current();
    await workstation.run("tepui namespace create bank", { env: admin });
    const [viewer, outsider, root] = await Promise.all([
      member("val", "shop", "viewer").then((token) => connect("val", token)),
      member("oli", "bank", "developer").then((token) => connect("oli", token)),
      connect("root", admin),
    ]);
    const id = await client.run("docker create --name private -e PASSWORD=hunter2 busybox");
    try {
      expect(await viewer.run("docker ps -a --format '{{.Names}}'")).toBe("private\n");
      expect(await viewer.run("docker inspect private")).not.toContain("hunter2");
      await client.run("docker update --pids-limit 30 private");
      expect(await viewer.run("tepui why private")).toMatch(
        /Last change: shop.private container updated by shop:.*\n +PidsLimit: .*30/,
      );
      for (const command of ["rm private", "logs private", "cp private:/etc/passwd .", "volume create"])
        expect(await viewer.shell(`docker ${command}`)).toMatchObject(denied("Permission denied"));
      for (const other of [outsider, root]) {
        expect(await other.run("docker ps -aq")).toBe("");
        expect(await other.shell(`docker rm ${id.trim()}`)).toMatchObject(denied("No such container"));
      }
      expect(await outsider.shell("tepui docker context --namespace shop")).toMatchObject({ code: 1 });
      expect(
        await root.run("tepui docker context --namespace shop > /dev/null; docker ps -aq --no-trunc"),
      ).toBe(id);
    } finally {
      await client.run("docker rm private");
    }
  });

  test("revoking a token ends its certificate's access, and --remove restores the default context", async () => {
    const { connect, member, admin, workstation } = current();
    const token = await member("rex", "shop", "developer");
    const rex = await connect("rex", token);
    await rex.run("docker ps");
    await workstation.run(`tepui tokens revoke ${token.TEPUI_TOKEN?.split("_")[1]}`, { env: admin });
    const isRefused = async () => (await rex.shell("docker ps")).stderr.includes("is no longer valid");
    await eventually("the token's access to end", isRefused, REVOCATION_TIMEOUT_MS);
    // After a refused ping, a client may use its own version.
    expect((await rex.shell("DOCKER_API_VERSION=1.50 docker ps")).stderr).toContain("is no longer valid");
    await rex.run("tepui docker context --remove");
    expect(await rex.run("docker context ls -q; docker context show; find ~/.docker -name '*.pem'")).toBe(
      "default\ndefault\n",
    );
  });

  test("the port refuses plain HTTP and clients without a certificate, and satisfies strict verification", async () => {
    const { client } = current();
    expect(await client.run('curl -s "http://$API_HOST:2376/_ping"')).toContain(
      "HTTP request to an HTTPS server",
    );
    const anonymous = await client.shell('curl -sk "https://$API_HOST:2376/_ping"');
    expect([anonymous.code === 0, anonymous.stdout]).toEqual([false, ""]);
    expect(await client.run(`${API}\n"$PYTHON" -c '${STRICT_PYTHON}'`)).toBe("OK\n");
  });

  test("every services process serves the API, including streams", async () => {
    const { client, servers } = current();
    const throughEach = servers.map(({ address }) =>
      client.run(`export DOCKER_CONFIG=$PWD; tepui docker context --server ${address} > /dev/null
        echo hello | docker run --rm -i busybox sh -c 'cat; echo bye'`),
    );
    expect(await Promise.all(throughEach)).toEqual(servers.map(() => "hello\nbye\n"));
  });

  test("malformed bodies get a 4xx and create nothing", async () => {
    const { client } = current();
    const output = await client.run(`${API}
      objects() { docker ps -aq; docker network ls -q; docker volume ls -q; }
      objects > before
      head -c 2000000 /dev/zero > huge
      for path in containers networks volumes; do
        for body in '{' '[]' '{"Image":"busybox","Name":"a","Labels":7}' @huge; do
          api /$path/create -o /dev/null -H 'Content-Type: application/json' --data-binary "$body"
        done | xargs
      done
      objects | diff before -`);
    expect(output).toBe("400 400 400 413\n".repeat(3));
  });
}
