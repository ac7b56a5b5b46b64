// A distributed program to try the scheduler with. Every worker sends its number to all workers and prints the sum, so
// none can finish unless all run at the same time. It then stays for STAY_SECONDS.
import { connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { RANK, WORLD_SIZE, PEERS, PORT, STAY_SECONDS = "0" } = process.env;
const peers = PEERS.split(",").map((peer) => new URL(`tcp://${peer}`));
const hostOf = ({ hostname }) => hostname.replace(/^\[|\]$/g, "");

const numbers = [];
const server = createServer(async (socket) => {
  numbers.push(Number(await text(socket)));
  if (numbers.length < Number(WORLD_SIZE)) return;
  console.log(`rank ${RANK} of ${WORLD_SIZE}: the sum is ${numbers.reduce((sum, each) => sum + each)}`);
  server.close();
});
// In a container with its own network, the published address is not a local one.
server.once("error", () => server.listen(Number(PORT))).listen(Number(PORT), hostOf(peers[RANK]));

function send(peer) {
  const socket = connect(Number(peer.port), hostOf(peer), () => socket.end(String(Number(RANK) + 1)));
  // The peer may not be listening yet.
  socket.on("error", () => setTimeout(send, 100, peer));
}

peers.forEach(send);
await sleep(Number(STAY_SECONDS) * 1000);
