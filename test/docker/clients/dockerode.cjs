// Prints what dockerode reports for its common calls.
const { PassThrough } = require("node:stream");
const { text } = require("node:stream/consumers");
const Docker = require("dockerode");

const docker = new Docker();

async function demultiplex(stream) {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  docker.modem.demuxStream(stream, stdout, stderr);
  stream.on("end", () => [stdout, stderr].map((each) => each.end()));
  return JSON.stringify(await Promise.all([text(stdout), text(stderr)]));
}

async function main() {
  const pull = await docker.pull("nginx:alpine");
  await new Promise((resolve) => docker.modem.followProgress(pull, resolve));
  const output = new PassThrough();
  const [[result, finished], printed] = await Promise.all([
    docker.run("busybox", ["echo", "hello"], output),
    text(output),
  ]);
  console.log("run", result.StatusCode, JSON.stringify(printed));
  await finished.remove();

  const filter = await docker.createContainer({
    ...{ Image: "busybox", Cmd: ["sh", "-c", "tr a-z A-Z; echo done >&2"] },
    ...{ OpenStdin: true, StdinOnce: true, Labels: { suite: "node" } },
  });
  const attached = await filter.attach({
    stream: true,
    stdin: true,
    stdout: true,
    stderr: true,
    hijack: true,
  });
  const received = demultiplex(attached);
  await filter.start();
  const exec = await filter.exec({ Cmd: ["sh", "-c", "echo inside; exit 5"], AttachStdout: true });
  console.log("exec", await demultiplex(await exec.start({})), (await exec.inspect()).ExitCode);
  attached.end("quiet words\n");
  console.log("attach", await received, (await filter.wait()).StatusCode);
  const listed = await docker.listContainers({ all: true, filters: { label: ["suite=node"] } });
  console.log(
    "listed",
    listed.map(({ State, Image }) => `${State} ${Image}`),
  );
  await filter.stop().catch((error) => console.log("stop", error.statusCode));
  await filter.remove();
  await filter.inspect().catch((error) => console.log("inspect", error.statusCode));
}

void main();
