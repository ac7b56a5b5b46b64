// A client that sends an oversized body gets the response, even if it reads nothing until it has sent everything.
import { connect } from "node:net";
import { expect, test } from "vitest";
import { startApi } from "../support/fixture.ts";
import { OTHER } from "../support/local-master.ts";

const MIB = 1024 * 1024;

/** Sends the whole request before reading anything, as simple clients do. */
function sendFirst(port: number, head: string, piece: Buffer, last: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1").pause();
    let sent = 0;
    const write = (): void => {
      if (sent++ < 32) socket.write(piece, write);
      else socket.end(last).resume();
    };
    socket.write(head, write);
    let response = "";
    socket.setEncoding("latin1").on("data", (text) => {
      response += text;
    });
    socket.on("error", reject).on("end", () => resolve(response));
  });
}

test.each([
  ["with Content-Length", `Content-Length: ${32 * MIB}`, Buffer.alloc(MIB, "x"), ""],
  [
    "with chunked encoding",
    "Transfer-Encoding: chunked",
    Buffer.from(`${MIB.toString(16)}\r\n${"x".repeat(MIB)}\r\n`),
    "0\r\n\r\n",
  ],
])("responds with 413 to an oversized body %s", async (_, length, piece, last) => {
  const { port } = await startApi();
  for (const [path, connection] of [
    ["/api/v1/scheduler", "close"],
    ["/api/v1", "keep-alive"],
    ["/quota", "close"],
    ["/tepui/v1/members", "keep-alive"],
  ]) {
    const type = `Content-Type: application/json\r\nConnection: ${connection}`;
    const head = `POST ${path} HTTP/1.1\r\nHost: x\r\n${type}\r\n${length}\r\n\r\n`;
    const response = await sendFirst(port, head, piece, last);
    expect(response).toMatch(/^HTTP\/1.1 413 .*\((REQUEST|MEMBERS)_BODY_BYTES_MAX\)$/s);
  }
});

test("a follower's redirect reaches a client that sends an oversized body", async () => {
  const { master, port } = await startApi();
  master.loseLeadership(OTHER);
  const head = `POST /api/v1 HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: ${32 * MIB}\r\n\r\n`;
  expect(await sendFirst(port, head, Buffer.alloc(MIB, "x"), "")).toMatch(/^HTTP\/1.1 307 /);
});
