// BuildKit downloads a file from a server that only the company's proxy reaches, and that has a private CA.
// Guards: nothing.
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createCa, issueCertificate } from "../../src/http/ca.ts";
import type { Site } from "../machines/site.ts";
import { ensurePrograms } from "../support/programs.ts";
import { pushBuildKitImage, useBuildx } from "./buildkit.ts";
import { startDockerSite, withDeveloper } from "./cluster.ts";

async function prepare(site: Site, production: string): Promise<void> {
  const { workstation, servers } = site;
  await pushBuildKitImage(site);
  const ca = await createCa("company", Date.now());
  const { cert, key } = await issueCertificate(ca, { name: "files", hosts: ["files.test"] }, Date.now());
  for (const server of servers) await server.write("/etc/ssl/certs/company.pem", ca.cert);
  await workstation.write(join(workstation.home, "server.pem"), `${cert}\n${key}`);
  await workstation.run(`echo 127.0.0.1 files.test >> /etc/hosts; echo downloaded > word; echo Port 3128 > proxy.conf
    sed -i '/^ExecStart=/i Environment=HTTPS_PROXY=http://${workstation.address}:3128' ${production}/m1/tepui-services.service`);
  workstation.start("files", ["openssl", "s_server", "-WWW", "-accept", "127.0.0.1:443"]);
  workstation.start("proxy", ["tinyproxy", "-d", "-c", "proxy.conf"]);
}

test("ADD uses the services' proxy and CAs, which a step does not get", async () => {
  await ensurePrograms(["tinyproxy", "openssl"]);
  const site = await startDockerSite({ masters: 1, agents: 1, prepare });
  onTestFinished(() => site.destroy());
  const { client } = await withDeveloper(site, "shop");
  await useBuildx(client);
  const dockerfile =
    "FROM busybox\nADD https://files.test/word /\nRUN echo $HTTPS_PROXY$https_proxy >> /word";
  const output = await client.run(`echo '${dockerfile}' | docker build -t added - >&2
    docker run --rm added cat /word`);
  expect(output.trim()).toBe("downloaded");
});
