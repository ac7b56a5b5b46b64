// Uses Testcontainers as a test suite would.
const { GenericContainer, Network, Wait } = require("testcontainers");

async function main() {
  const network = await new Network().start();
  const web = await new GenericContainer("nginx")
    .withNetwork(network)
    .withNetworkAliases("site")
    .withExposedPorts(80)
    .withCopyContentToContainer([{ content: "copied\n", target: "/tmp/note" }])
    .withWaitStrategy(Wait.forAll([Wait.forLogMessage("started"), Wait.forListeningPorts()]))
    .start();
  const page = await fetch(`http://${web.getHost()}:${web.getMappedPort(80)}/`);
  console.log("page", await page.text());
  const { output, exitCode } = await web.exec(["sh", "-c", "cat /tmp/note; wget -qO- site"]);
  console.log("exec", exitCode, output);
  await web.stop();
  await network.stop();
}

void main();
